/** The image of the holders. It is built once for each version of their program, and kept. */
import { createHash } from "node:crypto";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { HarnessError } from "../../../support/errors.ts";
import { builtFile } from "../../../support/package-paths.ts";
import { PROXY_VERSION } from "../../proxy/install-proxy.ts";
import type { StackProject } from "./project.ts";

const PROXY_IMAGE = `ghcr.io/shopify/toxiproxy:${PROXY_VERSION}`;
const BASE_IMAGE = "node:24-slim";
const DOCKERFILE = `FROM ${PROXY_IMAGE} AS proxy
FROM ${BASE_IMAGE}
RUN test -x /usr/sbin/iptables-nft-restore || { apt-get update \\
 && apt-get install -y --no-install-recommends iptables && rm -rf /var/lib/apt/lists; }
COPY --from=proxy /toxiproxy /toxiproxy
COPY holder.mjs /holder.mjs
ENTRYPOINT ["node", "--max-semi-space-size=1", "--v8-pool-size=1", "/holder.mjs"]
`;

/** @throws HarnessError COMPOSE_FAILED */
export async function holderImage(
  project: StackProject,
  onProgress: (line: string) => void,
): Promise<string> {
  const program = readFileSync(builtFile("bin/holder.js"));
  const hash = createHash("sha256").update(DOCKERFILE).update(program).digest("hex");
  const tag = `localhost/faultline-holder:${hash.slice(0, 12)}`;
  if ((await project.attempt(["docker", "image", "inspect", tag])).isOk) return tag;
  onProgress("building the holder image (once)");
  const context = join(project.folder, "image");
  mkdirSync(context);
  writeFileSync(join(context, "Dockerfile"), DOCKERFILE);
  writeFileSync(join(context, "holder.mjs"), program);
  const { isOk, all } = await project.attempt(["docker", "build", "-t", tag, context]);
  if (isOk) return tag;
  throw new HarnessError(
    "COMPOSE_FAILED",
    `cannot build the holder image:${project.excerpt(all)}`,
    {
      hint: `Docker must be able to pull ${BASE_IMAGE} and ${PROXY_IMAGE}, and to reach Debian's packages.`,
    },
  );
}

/** Projects whose service `db` runs a real server from a package, in an image of the official shape. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { packageRoot } from "../../../harness/support/package-paths.ts";

/** Holds one conda environment for each server. */
export const PACKAGES = process.env["FAULTLINE_SERVER_PACKAGES"];

export const skipWithoutPackages =
  PACKAGES === undefined && "needs FAULTLINE_SERVER_PACKAGES, which .ci/run fills";

export interface ServerImage {
  /** Of its package's folder and its entry point. */
  readonly name: string;
  readonly volumes: readonly [string, ...string[]];
  readonly exposed: string;
  /** Further folders that its user may write to. */
  readonly owned?: readonly string[];
  /** The outside client's. */
  readonly port: number;
}

/** The package is bound into the container, which saves copying it into an image. */
export function projectOf({ name, volumes, exposed, owned = [], port }: ServerImage) {
  const folder = join(PACKAGES ?? "", name);
  const script = join(packageRoot(), `suites/long/services/entry-points/${name}.sh`);
  const folders = [...volumes, ...owned].join(" ");
  return {
    "server.sh": readFileSync(script, "utf8"),
    "entry.sh": `chown 999:999 /run ${folders}
exec setpriv --reuid=999 --regid=999 --clear-groups sh /server.sh`,
    Dockerfile: `FROM node:24-slim
RUN mkdir -p /run ${folders} && echo server:x:999:999::/:/bin/sh >>/etc/passwd \\
 && if command -v busybox; then busybox --install -s /bin; fi
COPY entry.sh server.sh /
ENV PACKAGE=${folder} PATH=/usr/bin:/bin:${folder}/bin
VOLUME ${volumes.join(" ")}
EXPOSE ${exposed}
ENTRYPOINT ["sh", "/entry.sh"]`,
    "compose.yml": `services:
  db:
    build: .
    environment: { MYSQL_ROOT_PASSWORD: open-sesame }
    ports: ["127.0.0.1::${port}"]
    volumes: ["data:${volumes[0]}", "${folder}:${folder}:ro"]
volumes: { data: }`,
  };
}

/**
 * Bundles the libraries whose dependencies have install scripts, which pnpm refuses by default.
 * Neither library needs its script. The source imports them through `imports` in package.json.
 */
import { cpSync } from "node:fs";
import { join } from "node:path";
import { build } from "esbuild";

/** Their folder in dist/. */
export const LIBRARIES = "bin/libraries";

/** The exports that the source uses. */
const EXPORTS = {
  etcd3: "Etcd3",
  bullmq: "Queue, UnrecoverableError, WaitingError, Worker",
};
/** etcd3 reads its protocol from `../proto`. */
const DIRNAME =
  'const __dirname = require("node:url").fileURLToPath(new URL(".", import.meta.url));';

/** @param options esbuild's options for a Node program */
export async function bundleLibraries(options) {
  const root = options.absWorkingDir;
  const folder = join(root, "dist", LIBRARIES);
  cpSync(join(root, "node_modules/etcd3/proto"), join(folder, "proto"), { recursive: true });
  const builds = Object.entries(EXPORTS).map(([name, exports]) =>
    build({
      ...options,
      stdin: { contents: `export { ${exports} } from "${name}";`, resolveDir: root },
      outfile: join(folder, `lib/${name}.js`),
      banner: { js: `${options.banner.js}\n${DIRNAME}` },
      external: ["ioredis", "msgpackr-extract", "pg", "redis"],
      minify: true,
      // Both libraries tell errors apart by the names of their classes.
      keepNames: true,
    }),
  );
  return Object.assign({}, ...(await Promise.all(builds)).map(({ metafile }) => metafile.inputs));
}

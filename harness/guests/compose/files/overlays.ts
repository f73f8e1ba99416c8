/** Finds the overlays that scripts/storage.sh has mounted: the members' roots and bound folders. */
import { readdirSync, readlinkSync } from "node:fs";
import { join, resolve } from "node:path";

const LINK_SUFFIX = ".upper";

/**
 * Returns a function from a folder in an upper layer to the same folder in its merged mount.
 * @param run the supervisor's folder. Its link `root` leads into the supervisor's mount namespace
 */
export function mergedPathsIn(run: string): (folder: string) => string | undefined {
  const overlays = join(run, "overlays");
  const mounts = readdirSync(overlays)
    .filter((name) => name.endsWith(LINK_SUFFIX))
    .map((link) => ({
      upper: readlinkSync(join(overlays, link)),
      merged: join(run, "root", overlays, link.slice(0, -LINK_SUFFIX.length)),
    }));
  return (folder) => {
    const path = resolve(folder);
    const mount = mounts.find(({ upper }) => `${path}/`.startsWith(`${upper}/`));
    return mount && mount.merged + path.slice(mount.upper.length);
  };
}

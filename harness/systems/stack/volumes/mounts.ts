/**
 * Finds the volumes that a compose file's nodes can write: named and anonymous volumes, those that
 * an image declares, and the copies of mounted folders. volumes.ts puts them on simulated disks.
 */

import { type Rewriting, rewrite } from "../../../bed/containers/engine/rewrite.ts";
import type { Copy } from "../../../docker/copies.ts";
import type { StackNode } from "../../../docker/file/stack.ts";
import { type InspectedImage, readImage } from "../../../docker/image.ts";
import type { DeviceVolume } from "../../../docker/isolation.ts";
import type { RunProject } from "../../../docker/project.ts";

export interface WritableVolume extends Omit<DeviceVolume, "device"> {
  /** Where the first node that can write it has mounted it. */
  readonly path: string;
  /** The nodes that mount it, also read-only. */
  readonly users: readonly string[];
}

type Mount = StackNode["config"]["volumes"][number];

/** The volume's key in the run's compose file. Undefined for an anonymous volume, and for no volume. */
function nameOf({ type, source }: Mount, copies: readonly Copy[]): string | undefined {
  if (type === "volume") return source || undefined;
  const copy = copies.find((copy) => type === "bind" && copy.source === source);
  return copy?.kind === "file" ? undefined : copy?.name;
}

const withoutSlash = (path: string): string => path.replace(/(?<=.)\/+$/, "");

/** The paths at which Docker would make an anonymous volume. */
function anonymousPaths({ config }: StackNode, ofImage: readonly string[]): readonly string[] {
  const own = config.volumes.flatMap(({ type, source, target = "", read_only: isReadOnly }) =>
    type === "volume" && !source && isReadOnly !== true ? target : [],
  );
  // Another service's volumes may cover those of the image.
  if ((config.volumes_from ?? []).length > 0) return own;
  const tmpfs = [config.tmpfs ?? []].flat().map((entry) => entry.split(":")[0] ?? "");
  const covered = [...config.volumes.map(({ target = "" }) => target), ...tmpfs].map(withoutSlash);
  return [...own, ...ofImage.map(withoutSlash).filter((path) => !covered.includes(path))];
}

/**
 * Each volume once.
 * @param targets the nodes whose volumes are wanted, with the `VOLUME` paths of their images
 */
export function writableVolumes(
  nodes: readonly StackNode[],
  copies: readonly Copy[],
  targets: ReadonlyMap<StackNode, readonly string[]>,
): readonly WritableVolume[] {
  const withBorrowers = (owners: readonly StackNode[]): readonly string[] => {
    const borrows = ({ config }: StackNode): boolean =>
      (config.volumes_from ?? []).some((from) =>
        owners.some(({ service }) => service === from.split(":")[0]),
      );
    return [...new Set([...owners, ...nodes.filter(borrows)])].map(({ name }) => name);
  };
  const found = new Map<string, WritableVolume>();
  for (const [node, ofImage] of targets) {
    for (const mount of node.config.volumes) {
      const name = nameOf(mount, copies);
      if (name === undefined || mount["read_only"] === true || found.has(name)) continue;
      const owners = nodes.filter(({ config }) =>
        config.volumes.some((other) => nameOf(other, copies) === name),
      );
      found.set(name, { name, path: mount.target ?? "", users: withBorrowers(owners) });
    }
    for (const path of anonymousPaths(node, ofImage)) {
      const name = `faultline-anonymous${found.size}`;
      const replaces = { node: node.name, target: path };
      found.set(name, { name, path, replaces, users: withBorrowers([node]) });
    }
  }
  return [...found.values()];
}

/** The `VOLUME` paths of a node's image, which is built or pulled if need be. */
export async function imageVolumesOf(
  { name, config: { platform } }: StackNode,
  project: RunProject,
  rewriting: Rewriting,
): Promise<readonly string[]> {
  const file = rewrite(rewriting);
  const services = file["services"] as Readonly<Record<string, { image: string; build?: object }>>;
  const { image = "", build } = services[name] ?? {};
  const read = (): Promise<InspectedImage | null> =>
    readImage(image, project.attempt, { platform });
  const present = await read();
  if (present !== null) return present.config.Volumes;
  await project.compose(file, build === undefined ? "pull" : "build", name);
  return (await read())?.config.Volumes ?? [];
}

/**
 * Copies what the first boot of a compose guest has stored, and gives it to a new project: the
 * members' files, and the volumes of the services outside the guest. The archives may hold secrets.
 * They lie in the private folder of a project without containers, whose guard deletes them even if
 * the harness is killed.
 */
import { once } from "node:events";
import { createReadStream, createWriteStream } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { STATE, serviceOf } from "../../../harness/bed/compose/layout.ts";
import { CONTROLLER } from "../../../harness/bed/compose/run-file.ts";
import type { CommandLine } from "../../../harness/docker/file/deployment.ts";
import { type Origin, RunProject } from "../../../harness/docker/project.ts";
import { helperFlags } from "../../../harness/docker/transfer.ts";
import { COPY_FILE, SCRIPTS } from "../../../harness/guests/compose/manifest/layout.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { containerOfService } from "./cluster-containers.ts";
import type { Created } from "./deploy.ts";

const TAR = "tar --numeric-owner --xattrs --xattrs-include='*' --directory=/volume";
const GUEST = "guest";
const MOUNTS =
  '{{range .Mounts}}{{if and .RW (eq .Type "volume")}}{{.Name}} {{.Destination}}\n{{end}}{{end}}';

interface Volume {
  readonly name: string;
  /** A service that writes to it. */
  readonly node: string;
  /** Unlike an anonymous volume's name, it is the same in each project. */
  readonly place: string;
}

export class BootCopy {
  readonly #holder: RunProject<Origin>;

  /** The caller must `remove` it. */
  constructor({ deployment, env }: RunProject<Origin>) {
    this.#holder = new RunProject(deployment, env);
  }

  /**
   * Every service with a volume is paused meanwhile, so all archives hold the same instant.
   * @param host runs the guest
   * @throws HarnessError COMPOSE_FAILED
   */
  async take(from: Created, host: string): Promise<void> {
    const { project, application } = from;
    const volumes = await volumesOutside(from);
    const setPaused = async (isPaused: boolean): Promise<void> => {
      const { containers } = application ?? {};
      for (const node of new Set(volumes.map(({ node }) => node)))
        await containers?.whenIdle(node, () => containers.setPaused(node, isPaused));
    };
    const container = await containerOfService(project, serviceOf(host));
    await setPaused(true);
    const ofGuest = ["docker", "exec", "--user=0", container, "sh", `${SCRIPTS}/copy.sh`] as const;
    await this.#transfer(project, ofGuest, { to: GUEST });
    for (const { name, place } of distinct(volumes))
      await this.#transfer(project, onVolume(from, name, `${TAR} --create --sparse .`), {
        to: place,
      });
    await setPaused(false);
  }

  /**
   * Call it before any container starts.
   * @throws HarnessError COMPOSE_FAILED
   */
  async giveTo(created: Created): Promise<void> {
    const { project } = created;
    const own = await volumesOf(project, CONTROLLER);
    const state = own.find(({ place }) => place === `${CONTROLLER} ${STATE}`)?.name ?? "";
    const store = `cat >${COPY_FILE.replace(STATE, "/volume")}`;
    await this.#transfer(project, onVolume(created, state, store), { from: GUEST });
    // Docker has filled a new volume with the image's files.
    const replace = `find /volume -mindepth 1 -delete && ${TAR} --extract && sync -f /volume`;
    for (const { name, place } of distinct(await volumesOutside(created)))
      await this.#transfer(project, onVolume(created, name, replace), { from: place });
  }

  async remove(): Promise<void> {
    await this.#holder.remove();
  }

  async #transfer(
    project: RunProject<Origin>,
    command: CommandLine,
    archive: { readonly to: string } | { readonly from: string },
  ): Promise<void> {
    const pathOf = (place: string): string =>
      join(this.#holder.folder, `${encodeURIComponent(place)}.tar`);
    const child = project.spawn(command);
    const streamed =
      "to" in archive
        ? pipeline(child.stdout, createWriteStream(pathOf(archive.to), { flush: true }))
        : pipeline(createReadStream(pathOf(archive.from)), child.stdin);
    const [failure, stderr] = await Promise.all([
      streamed.then(() => "", String),
      text(child.stderr),
      once(child, "exit"),
    ]);
    if (child.exitCode === 0 && failure === "") return;
    const message = `the first boot could not be copied${project.excerpt(`${stderr}\n${failure}`)}`;
    throw new HarnessError("COMPOSE_FAILED", message, { hint: "Check the free disk space." });
  }
}

function onVolume({ project, image }: Created, volume: string, script: string): CommandLine {
  // Without a log, the engine keeps no second copy of the archive.
  const flags = ["--rm", "--interactive", "--log-driver=none", "--user=0:0", "--entrypoint=sh"];
  const mount = `--mount=type=volume,source=${volume},target=/volume`;
  return ["docker", "run", ...flags, ...helperFlags(project), mount, image, "-c", script];
}

async function volumesOf(project: RunProject<Origin>, node: string): Promise<readonly Volume[]> {
  const lines = await project.docker("inspect", `--format=${MOUNTS}`, project.containerOf(node));
  return [...lines.matchAll(/^(\S+) (.+)$/gm)].map(([, name = "", target]) => ({
    name,
    node,
    place: `${node} ${target}`,
  }));
}

/** In the order of their places. */
async function volumesOutside({ project, application }: Created): Promise<readonly Volume[]> {
  const containers = application?.containers.all ?? [];
  const volumes = await Promise.all(containers.map(({ node }) => volumesOf(project, node.name)));
  return volumes.flat().sort((left, right) => (left.place < right.place ? -1 : 1));
}

/** Services may share a volume. */
function distinct(volumes: readonly Volume[]): readonly Volume[] {
  return [...new Map(volumes.map((volume) => [volume.name, volume])).values()];
}

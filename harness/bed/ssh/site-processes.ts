/**
 * Starts, kills and pauses the nodes of an `--ssh` run. Each request goes to the agent, the
 * harness's program at the node's site, which reports the node's output and exit.
 */
import { readFileSync } from "node:fs";
import { basename, isAbsolute } from "node:path";
import { CLOCK_OFFSET_VARIABLE } from "../../../node/wire/control.ts";
import { AgentChild } from "../compose/agent-client.ts";
import type { Child } from "../process/child.ts";
import type { StandStill } from "../process/stand-still.ts";
import type { Launch } from "../process/supervisor.ts";
import type { OpenSite } from "./connect.ts";
import { GUEST_FILE, pathAt, sendFile } from "./files.ts";
import type { Layout } from "./layout.ts";

/** The fields of a process file (node/ports/process-file.ts) that name a file of the run. */
const FILE_FIELDS = ["secretFile", "logFile", "diskFile", "storeFile"];

export class SiteProcesses {
  readonly #layout: Layout;
  readonly #offsetUsOf: (site: OpenSite) => number;
  /** A child's index is its id at the agent. */
  readonly #children: AgentChild[] = [];
  readonly #paused = new Set<Child>();

  constructor(layout: Layout, offsetUsOf: (site: OpenSite) => number) {
    this.#layout = layout;
    this.#offsetUsOf = offsetUsOf;
    for (const site of layout.sites) {
      site.session.onReport = (id, message) => this.#children[id]?.take(message);
      void site.session.ended.then(() => this.#forget(site));
    }
  }

  /** Sends each node's process file with the paths of its site, and the secret that it names. */
  async sendConfiguration(fileOf: (node: string) => string, secretFile: string): Promise<void> {
    const sending = this.#layout.sites.map(async (site) => {
      await sendFile(site, basename(secretFile), readFileSync(secretFile));
      const relocate = (field: string, value: unknown): unknown => {
        if (field === "guest") return pathAt(site, GUEST_FILE);
        return FILE_FIELDS.includes(field) ? pathAt(site, String(value)) : value;
      };
      for (const path of this.#layout.nodesAt(site).map(fileOf)) {
        const content: unknown = JSON.parse(readFileSync(path, "utf8"), relocate);
        await sendFile(site, basename(path), Buffer.from(JSON.stringify(content)));
      }
    });
    await Promise.all(sending);
  }

  /** The process gets the site's environment, and nothing of the controller's. */
  async spawn(launch: Launch): Promise<Child> {
    const site = this.#layout.siteOf(launch.name);
    const id = this.#children.length;
    // A site that is lost kills its processes by itself.
    const kill = (): void => void site.session.call("kill", id).catch(() => undefined);
    const child = new AgentChild(launch, kill);
    this.#children.push(child);
    const words = launch.command
      .slice(1)
      .map((word) => (isAbsolute(word) ? pathAt(site, word) : word));
    const env = { ...launch.env, [CLOCK_OFFSET_VARIABLE]: String(this.#offsetUsOf(site)) };
    await site.session.call("spawn", id, [site.nodePath, ...words], env);
    return child;
  }

  async pause(child: Child, onBegin: () => void): Promise<StandStill> {
    const { session } = this.#layout.siteOf(child.name);
    const id = this.#children.findIndex((known) => known === child);
    onBegin();
    await session.call("pause", id);
    this.#paused.add(child);
    return {
      end: async () => {
        // This runs in a teardown too, which must go on if the site is lost.
        await session.call("resume", id).catch(() => undefined);
        this.#paused.delete(child);
      },
    };
  }

  isPaused(child: Child): boolean {
    return this.#paused.has(child);
  }

  /** The processes of a lost site did not crash, so their exits count as expected. */
  #forget(site: OpenSite): void {
    for (const child of this.#children) {
      if (this.#layout.siteOf(child.name) !== site) continue;
      child.expectEnd();
      child.take({ kind: "exit", status: null, signal: "SIGKILL" });
    }
  }
}

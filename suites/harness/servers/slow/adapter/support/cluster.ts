/** Starts an adapter's cluster of small Node.js programs, and returns its rig. */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Test } from "tap";
import { scenarioFrom } from "../../../../../../chaos/plan/scenario.ts";
import { clusterSpec } from "../../../../../../chaos/plan/topology.ts";
import type {
  Adapter,
  AdapterCluster,
  AdapterNode,
  Driver,
} from "../../../../../../harness/servers/adapter/adapter.ts";
import { defineSystem } from "../../../../../../harness/servers/adapter/definition.ts";

export const PORT = 7_492;

interface Program extends Partial<Adapter> {
  /** A node's source text. It has `net` and its own `address`, and must print "ready". */
  readonly source: (node: AdapterNode, cluster: AdapterCluster) => string;
  /** Adds or replaces members of the driver. */
  readonly driver?: (cluster: AdapterCluster) => Partial<Driver>;
}

export async function startNodes(t: Test, { source, driver, ...fields }: Program) {
  const runDir = mkdtempSync(join(tmpdir(), "faultline-nodes-"));
  t.teardown(() => rmSync(runDir, { recursive: true, force: true }));
  const linesOf = (node: string): readonly string[] =>
    readFileSync(join(runDir, `${node}.stderr`), "utf8").split("\n");
  const open = (cluster: AdapterCluster): Driver => ({
    command(node) {
      const globals = `const net = require("net"), address = "${node.address}";`;
      return [process.execPath, "-e", globals + source(node, cluster)];
    },
    connect: ({ name }) => ({
      read: async () => null,
      write: async () => null,
      close: () => undefined,
      role: async () => (linesOf(name).includes("ready") ? "peer" : "waiting"),
    }),
    ...driver?.(cluster),
  });
  const system = defineSystem({ name: "nodes", nodes: ["a", "b"], ports: [PORT], open, ...fields });
  const steps = [{ atMs: 0, fault: "kill-host", on: "a" }];
  const scenario = scenarioFrom("nodes", { system: "etcd", steps });
  const spec = { ...clusterSpec(scenario.topology, { ...scenario, seed: 1 }), options: {} };
  const rig = await system.start.local?.(spec, { runDir, scenario: "nodes", env: process.env });
  if (rig === undefined) throw new Error("an adapter runs in bed local");
  t.teardown(() => rig.teardown());
  return {
    rig,
    linesOf,
    /** The checks, warnings and notes of the run so far. */
    findings: () =>
      system.check?.({
        spec,
        events: rig.events(),
        lines: [],
        operations: [],
        isSimulated: false,
        disruptionOf: () => undefined,
      }),
  };
}

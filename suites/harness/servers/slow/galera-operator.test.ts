/**
 * Tests `nodeToBootstrap`, which picks the node that restarts a Galera cluster without a primary
 * component, or -1 for none. Bootstrapping any node but the most advanced would lose commits, and
 * Galera would be blamed.
 */
import t from "tap";
import {
  type NodeState,
  nodesToRestart,
  nodeToBootstrap,
} from "../../../../harness/servers/built-in/galera/operator.ts";

const stopped = (position: number): NodeState => ({ kind: "stopped", position });
const running = (position: number): NodeState => ({ kind: "running", position });

const CASES: readonly (readonly [string, readonly NodeState[], number])[] = [
  ["a new cluster starts on its first node", [stopped(-1), stopped(-1), stopped(-1)], 0],
  ["the most advanced node after a crash of all", [stopped(9), stopped(12), stopped(11)], 1],
  ["a survivor that is ahead", [stopped(9), stopped(9), running(10)], 2],
  ["a survivor that is level", [stopped(9), running(9), stopped(9)], 1],
  ["not a survivor that is behind", [running(8), stopped(9), stopped(-1)], 1],
  ["none while a node is silent", [stopped(9), stopped(9), { kind: "silent" }], -1],
  ["none beside a primary component", [stopped(9), stopped(9), { kind: "primary" }], -1],
  ["none in a partition", [running(9), running(8), running(9)], -1],
];

for (const [name, states, index] of CASES) t.equal(nodeToBootstrap(states), index, name);

const joining = { kind: "joining" } as const;
t.equal(nodeToBootstrap([stopped(9), stopped(9), joining]), -1, "none while a node joins");
t.same(nodesToRestart([stopped(9), running(9), joining]), [2], "a joiner without a donor restarts");
t.same(nodesToRestart([joining, stopped(9), joining]), [0, 2], "so do two");
for (const kind of ["primary", "silent"] as const)
  t.same(nodesToRestart([stopped(9), { kind }, joining]), [], `not beside a ${kind} node`);

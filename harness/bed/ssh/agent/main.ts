/**
 * The agent: the one program that the controller (the harness on the user's machine) starts at each
 * site of an `--ssh` run. It runs from memory, takes calls on stdin (../protocol.ts), and owns the
 * site's folder, processes and port. When stdin ends or falls silent, it removes them all.
 */
import { connectRpc } from "../../compose/rpc.ts";
import { monotonicUs } from "../../local/real-time.ts";
import { type Agent, type Controller, LEASE_MS } from "../protocol.ts";
import { Folder } from "./folder.ts";
import { networkCalls } from "./network.ts";
import { Processes } from "./processes.ts";

const EXPIRED_STATUS = 3;

// Node parses these certificates as it starts, and the nodes use no TLS.
const env = { ...process.env, NODE_EXTRA_CA_CERTS: undefined };
const folder = new Folder();
const processes = new Processes(folder, env, () => controller);

const agent: Agent = {
  ...folder.calls(),
  ...networkCalls(),
  ...processes.calls(),
  clock: monotonicUs,
  peakBytes: () => 1_024 * process.resourceUsage().maxRSS,
};

process.title = "faultline-agent";
process.on("exit", () => {
  processes.killAll();
  folder.remove();
});
for (const signal of ["SIGHUP", "SIGINT", "SIGTERM"])
  process.on(signal, () => process.exit(EXPIRED_STATUS));
const lease = setTimeout(() => process.exit(EXPIRED_STATUS), LEASE_MS);
process.stdin.on("data", () => lease.refresh()).on("end", () => process.exit(0));

const controller: Controller = connectRpc<Controller, Agent>(agent, process.stdin, process.stdout);
controller.started();

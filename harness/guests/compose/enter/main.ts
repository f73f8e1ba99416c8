/**
 * `in-member` in the controller of a kept run, for members in a VM. It reads its input to the end,
 * and prints the output once the command has ended.
 * Usage: main.js <member> <command>...
 */
import { text } from "node:stream/consumers";
import { relayedServices } from "../../../workload/clients/service-relay.ts";

const WITHIN_MS = 600_000;

const [service = "", ...argv] = process.argv.slice(2);
const input = process.stdin.isTTY ? "" : await text(process.stdin);
const command = { service, argv, input, timeoutMs: WITHIN_MS };
const result = argv.length === 0 ? undefined : await relayedServices()?.run(command);
if (result === undefined || "error" in result) {
  process.stderr.write(`${result?.error ?? "usage: in-member <member> <command>..."}\n`);
  process.exitCode = 1;
} else {
  process.stdout.write(result.stdout);
  process.stderr.write(result.stderr);
  process.exitCode = result.status;
}

/**
 * The entry point of every node process: `node main.js --file <process file> [--guard none]`. Once
 * all ports are bound, it prints one line to stdout: `ready {"pid":…}`. It exits when stdin closes,
 * because that means its parent is gone. The reason for an exit is on stderr and in the exit status
 * (EXIT in wire/control.ts).
 */
import { runHost } from "./io/host-process.ts";
import { runPoolProcess } from "./io/pool-process.ts";
import { runQuorum } from "./io/quorum-process.ts";
import { runProcess } from "./io/run-process.ts";
import { runSwitch } from "./io/switch-process.ts";

runProcess({ host: runHost, quorum: runQuorum, switch: runSwitch, pool: runPoolProcess });

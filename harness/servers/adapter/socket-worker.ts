/**
 * A thread that reads the kernel's TCP tables. They come a page at a time, so asynchronous reads
 * take seconds on a busy machine, and synchronous ones in the main thread would stall the clients.
 * Each message is the `process.hrtime` of a request, and gets rows that are no older.
 */
import { existsSync, readFileSync } from "node:fs";
import { parentPort } from "node:worker_threads";

const TABLES = ["/proc/net/tcp", "/proc/net/tcp6"].filter(existsSync);

let rows = "";
let readAt = 0n;

parentPort?.on("message", (askedAt: bigint) => {
  // Connections that arrive together share one read.
  if (readAt < askedAt) {
    readAt = process.hrtime.bigint();
    rows = TABLES.map((path) => readFileSync(path, "latin1")).join("");
  }
  parentPort?.postMessage(rows);
});

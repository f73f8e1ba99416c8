/** A connection to the engine is a child process, which may exit before its output has been read. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { finished } from "node:stream/promises";
import t from "tap";
import { EngineApi } from "../../../harness/docker/commands/api.ts";
import type { Origin, RunProject } from "../../../harness/docker/project.ts";

function connectionTo(script: string) {
  const child = spawn("sh", ["-c", script]);
  const project = { spawn: () => child } as unknown as RunProject<Origin>;
  return { child, connection: new EngineApi(project).createConnection() };
}

await t.test("a reply is whole if the program exits before it is read", async (t) => {
  const { child, connection } = connectionTo("printf whole");
  await once(child.stdin, "close");
  let reply = "";
  connection.on("data", (chunk: Buffer) => {
    reply += chunk.toString();
  });
  await finished(connection, { writable: false });
  t.equal(reply, "whole");
});

await t.test("an idle connection closes when its program exits", async (t) => {
  const { connection } = connectionTo("exit");
  connection.resume();
  await new Promise((resolve) => connection.once("close", resolve));
  t.ok(connection.destroyed);
});

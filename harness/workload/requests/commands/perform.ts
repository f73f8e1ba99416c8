/** Performs a `COUNT` or an `EXEC` of a request file, and gives its result the form of a reply. */
import { statusOfExit } from "../../../check/requests/exit-status.ts";
import type { CommandResult, Services } from "../../../rig/services.ts";
import type { HttpFailure, HttpReply } from "../../clients/http.ts";
import type { Command, Exec } from "../syntax/commands.ts";
import type { Sent } from "../syntax/conditions.ts";
import { render } from "../syntax/variables.ts";
import { count } from "./count.ts";
import type { Look } from "./look.ts";

interface Filling extends Sent {
  /** The reply gets `bytes`. */
  readonly needsBytes: boolean;
}

interface CountReply extends HttpReply {
  readonly look: Look;
}

/** Undefined unless it is the reply to a `COUNT`. */
export function lookIn(reply: HttpReply): Look | undefined {
  return (reply as Partial<CountReply>).look;
}

/**
 * A `COUNT` replies with a JSON object from a table's name to its rows. If it fails, it has no reply.
 * Never rejects.
 */
export async function perform(
  command: Command,
  sent: Filling,
  services: Services,
  timeoutMs: number,
): Promise<HttpReply | CountReply | HttpFailure> {
  if (command.kind === "exec") return execute(command, sent, services, timeoutMs);
  const look = await count(command, services, timeoutMs);
  if ("error" in look) return { kind: "fail", error: look.error };
  const body = JSON.stringify(
    Object.fromEntries([...look].map(([name, { rows }]) => [name, rows])),
  );
  return { status: statusOfExit(0), exitStatus: 0, headers: {}, body, look };
}

async function execute(
  { service, script, variables }: Exec,
  { id, values, needsBytes }: Filling,
  services: Services,
  timeoutMs: number,
): Promise<HttpReply | HttpFailure> {
  const entries = [...variables].map(([name, parts]) => [name, render(parts, id, values)] as const);
  if (entries.some(([, value]) => value.includes("\0")))
    return { kind: "fail", error: "a value has a NUL character, which no command can take" };
  const env = Object.fromEntries(entries);
  const result = await services.run({ service, argv: ["sh", "-c", script], env, timeoutMs });
  if ("error" in result) return { kind: "info", error: result.error };
  return { ...replyOf(result), ...(needsBytes && { bytes: result.stdout }) };
}

/**
 * Like `$(…)`, it drops the line ends after the output. A failure's body starts with stderr, whose
 * words tell "no such file" from "cannot connect".
 */
function replyOf({ status, stdout, stderr }: CommandResult): HttpReply {
  const texts = [status === 0 ? "" : stderr, stdout.toString()].map(withoutLineEnds);
  const body = texts.filter((text) => text !== "").join("\n");
  return { status: statusOfExit(status), exitStatus: status, headers: {}, body };
}

function withoutLineEnds(text: string): string {
  let end = text.length;
  while (text[end - 1] === "\n" || text[end - 1] === "\r") end -= 1;
  return text.slice(0, end);
}

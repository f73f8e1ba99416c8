/**
 * The requests of a `.http` file that go into a service of the compose file: `COUNT service [path]`
 * counts the rows of its tables, and `EXEC service` runs its body there as a shell command.
 */
import { FLAGS } from "./directives.ts";
import { type Line, mistake } from "./mistake.ts";
import { compileScript, type ShellScript } from "./shell.ts";
import type { Block, RawRequest } from "./syntax.ts";
import { type Compiler, render, type Sources, type Template } from "./variables.ts";

export interface Count {
  readonly kind: "count";
  readonly service: string;
  /** Of a SQLite file or a folder in the service. */
  readonly path?: string;
}

export interface Exec extends Pick<ShellScript, "script" | "variables"> {
  readonly kind: "exec";
  readonly service: string;
}

export type Command = Count | Exec;

/** As the Compose Specification allows it. */
const SERVICE_AND_REST = /^([\w.-]+)(?:\s+(.+))?$/;
/** As in a shell, a remark starts with a word that starts with `#`, outside quotes. */
const PATH_AND_REMARK = /^(?:(["'])(.+?)\1|(.*?))(?:(?:^|\s+)#.*)?$/;

/**
 * @param raw with the lines of a file that it includes
 * @throws HarnessError BAD_SCENARIO
 */
export function compileCommand(
  block: Block,
  raw: RawRequest,
  compiler: Compiler,
  { roles }: Sources,
): { readonly command: Command; readonly url: Template; readonly body: Template } {
  const { method, url: line } = raw;
  const isCount = method === "COUNT";
  if (roles.writes.includes(block) || (isCount && !roles.reads.includes(block))) {
    const may = isCount ? "a read" : "a read or a step of the setup";
    const hint = "Name it read or read-…. The write is an HTTP request, named write.";
    throw mistake(line, `${method} can only be ${may}`, hint);
  }
  const idle = block.directives.find(
    ({ name }) => FLAGS.includes(name) || (isCount && ["expect", "undone"].includes(name)),
  );
  if (idle !== undefined) throw mistake(idle, `@${idle.name} does not apply to ${method}`);
  const url = compiler.compile(line);
  if (url.some(({ from }) => from !== "file" && from !== "environment"))
    throw mistake(line, `the line with ${method} cannot have a variable that changes`);
  const [, service, rest] = SERVICE_AND_REST.exec(render(url, 0, new Map())) ?? [];
  if (service === undefined)
    throw mistake(line, `expected the name of a service, as in ${method} db`);
  if (isCount) return { command: countOf(service, rest, raw.body), url, body: [] };
  if (rest !== undefined || raw.body.length === 0)
    throw mistake(line, `expected a shell command on the lines below EXEC ${service}`);
  const { script, variables, body } = compileScript(raw.body, compiler);
  return { command: { kind: "exec", service, script, variables }, url, body };
}

function countOf(service: string, rest: string | undefined, [body]: readonly Line[]): Count {
  if (body !== undefined)
    throw mistake(body, "COUNT has no headers or body", "Put a line with ### between requests.");
  const [, , quoted, bare] = PATH_AND_REMARK.exec(rest ?? "") ?? [];
  const path = quoted ?? bare;
  return { kind: "count", service, ...(path && { path }) };
}

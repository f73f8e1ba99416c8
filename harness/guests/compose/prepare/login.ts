/** Collects the parts of a service's settings in which Faultline's clients look for a password. */
import { redis } from "../../../servers/protocols/redis.ts";
import type { Invocation } from "../servers/server.ts";
import { isLoginVariable } from "../servers/settings.ts";

export interface StoredLogin {
  readonly command: string;
  readonly variables: Readonly<Record<string, string>>;
  readonly redisPassword?: string;
}

/** A shell reads a file, which is named directly or by a variable. */
const READS_FILE = /(?:\$\(|`)(?:cat |< ?)["']?(?:(\/[^\s"'`)]+)|\$\{?(\w+))/g;

/** @param read returns the text of a file of the service, or an empty one */
export function loginOf(invocation: Invocation, read: (path: string) => string): StoredLogin {
  const command = invocation.command.join(" ");
  const variables: Record<string, string> = {};
  for (const [name, value] of invocation.environment) {
    if (!isLoginVariable(name) && !command.includes(name)) continue;
    variables[name.replace(/_FILE$/, "")] ||= name.endsWith("_FILE") ? read(value) : value;
  }
  for (const [, named, variable = ""] of command.matchAll(READS_FILE)) {
    const path = named ?? invocation.environment.get(variable);
    if (path !== undefined) variables[path] = read(path);
  }
  const own = (...names: string[]): string | undefined =>
    names.map((name) => variables[name]).find(Boolean);
  const url = { user: undefined, path: undefined };
  const { password } = redis.settingsOf({ url, env: {}, command, own, shared: own });
  return { command, variables, ...(password !== undefined && { redisPassword: password }) };
}

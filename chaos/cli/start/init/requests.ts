/** The requests.http that `init` writes for a compose file, and what it tells the user about it. */
import { dirname, join } from "node:path";
import type { Env } from "../../../../harness/docker/file/deployment.ts";
import { contentOf } from "../../../../harness/docker/file/sources.ts";
import type { Entrance } from "../../../../harness/rig/definition.ts";
import { HarnessError } from "../../../../harness/support/errors.ts";
import { UsageError } from "../../../../harness/support/usage-error.ts";
import { parseRequestFile } from "../../../../harness/workload/requests/syntax/file.ts";
import { parseInclude } from "../../../../harness/workload/requests/syntax/request.ts";

export const REQUESTS_FILE = "requests.http";
const OTHERS_MAX = 8;

/**
 * Each placeholder is an unknown name, so a run refuses the file until they are replaced.
 * Django and Rails refuse a service's name as the host, so the requests name localhost.
 * @param counted the services whose rows can be counted
 */
export function requestsFor(entrance: Entrance | undefined, counted: readonly string[]): string {
  const host = entrance?.publishedUrl === undefined ? "\nHost: localhost" : "";
  const at =
    entrance?.publishedUrl ?? entrance?.url ?? "http://{{FILL_IN_SERVICE}}:{{FILL_IN_PORT}}";
  return `# Faultline repeats the write during each fault, each time with a new id.
# A reply with status 2xx acknowledges it. For a login, see docs/reference/http-files.md.
# If your clients retry, add the line "# @retry" here, and their idempotency key as a
# header, such as "Idempotency-Key: {{id}}". The write must then be stored exactly once.
# @name write
POST ${at}/{{FILL_IN_WRITE_PATH}}${host}
Content-Type: application/json

{"{{FILL_IN_FIELD}}": "faultline-{{id}}"}

${counted.length === 0 ? readsAt(at, host) : countsOf(counted, `${at}/orders/{{id}}`)}`;
}

function countsOf(services: readonly string[], url: string): string {
  const counts = services.map(
    (service) => `### read-${service}
# Checks the rows that each write adds to every table. Remove it if the write adds none here.
COUNT ${service}
`,
  );
  return `${counts.join("\n")}
###
# Optional: a read by the id also shows which writes are lost, and checks their content.
# Name it read, and send a request such as GET ${url}.
`;
}

function readsAt(at: string, host: string): string {
  return `###
# An acknowledged write is lost unless this reply holds its id. The request may
# list all writes, or fetch one by the id or by a field of the write's reply.
# @name read
GET ${at}/{{FILL_IN_READ_PATH}}${host}

###
# Optional: add a read for each other table, file or queue that the write changes.
# With two reads that use {{id}} or list all writes, a run also finds half-done writes.
# @name read-more
GET ${at}/{{FILL_IN_SECOND_READ_PATH}}${host}
`;
}

/** The files that a request file sends as bodies. It need not be complete yet. */
export function bodiesOf(requestFile: string): readonly string[] {
  const lines = contentOf(requestFile).split(/[\r\n]/);
  return lines.flatMap((line) => parseInclude(line, dirname(requestFile))?.file ?? []);
}

/** The files from which a request file takes its variables. */
export function settingsBeside(requestFile: string): readonly string[] {
  const names = [".env", "http-client.env.json", "http-client.private.env.json"];
  return names.map((name) => join(dirname(requestFile), name));
}

/** Where the application seems to be. */
export function adviceOn([best, ...others]: readonly Entrance[]): string {
  const shown = ({ url, publishedUrl = url, service }: Entrance): string =>
    publishedUrl === url ? url : `${publishedUrl} (${service})`;
  const listOf = (all: readonly Entrance[]): string =>
    all.slice(0, OTHERS_MAX).map(shown).join(", ") +
    (all.length > OTHERS_MAX ? ` and ${all.length - OTHERS_MAX} more` : "");
  const tied = others.filter(({ isTied }) => isTied === true);
  const urls = others.filter((other) => !tied.includes(other));
  const guess =
    best === undefined
      ? "Faultline does not know the application's URL: the file does not show which port serves it."
      : `The application seems to be at ${best.publishedUrl ?? best.url} (from ${best.evidence}).`;
  const place =
    best === undefined || tied.length === 0
      ? guess
      : `The file does not show which URL is the application's. The first guess is ${shown(best)}, but these are as likely: ${listOf(tied)}. Check the URL in ${REQUESTS_FILE}.`;
  return urls.length === 0 ? place : `${place} Other candidates: ${listOf(urls)}`;
}

/** What the request file lacks before a run can use it, whether it is new or was kept. */
export function stepsFor(
  path: string,
  [best]: readonly Entrance[],
  counted: readonly string[],
  env: Env,
): readonly string[] {
  const text: string = contentOf(path);
  if (!text.includes("{{FILL_IN_")) return stepsForOwnFile(text, path, counted, env);
  const fields = [
    ...(best === undefined ? ["the service and its port inside the container"] : []),
    "a request that stores data",
    ...(counted.length === 0 ? ["one that reads it back"] : []),
  ];
  return [`In ${REQUESTS_FILE}, replace each {{FILL_IN_...}}: ${fields.join(", and ")}.`];
}

function stepsForOwnFile(
  text: string,
  path: string,
  counted: readonly string[],
  env: Env,
): readonly string[] {
  const counts: string = counted
    .map((service) => `"### read-${service}" and below it "COUNT ${service}"`)
    .join(", and ");
  const read: string = counts || 'a request that finds the id, below the line "# @name read"';
  try {
    if (parseRequestFile(text, path, env).reads.length > 0) return [];
    return [`${REQUESTS_FILE} has no read, so a run cannot find lost writes. Add ${read}.`];
  } catch (error: unknown) {
    if (!(error instanceof HarnessError || error instanceof UsageError)) throw error;
    const needs: string = `It needs a request that stores {{id}}, below the line "# @name write". To check that, add ${read}.`;
    const hasWrite: boolean = /^\s*(#+|\/\/)\s*(@name\s+)?write/im.test(text);
    return [
      `A run would refuse the kept ${REQUESTS_FILE}: ${error.message}. ${hasWrite ? error.hint : needs}`,
    ];
  }
}

/** What every implementation of `Services` must do, and the services on which it is shown. */
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Test } from "tap";
import type { NoResult, PathContent, Services } from "../../harness/rig/services.ts";

export const WITHIN_MS = 60_000;
/** The number of that system call. The stand-in images have few programs. */
const SETSID = process.arch === "x64" ? 112 : 157;

/** Returns two services for a compose file: `<name>` has a shell, and `<name>-bare` has none. */
export function toolServices(folder: string, name: string): string {
  mkdirSync(join(folder, name, "inner"), { recursive: true });
  writeFileSync(join(folder, name, "inner/note"), "bound");
  symlinkSync("/etc/hostname", join(folder, name, "absolute"));
  symlinkSync("../../../../../../../usr/bin/perl", join(folder, name, "outside"));
  return `
  ${name}:
    image: node:24-slim
    command: [sleep, inf]
    stop_signal: SIGKILL
    init: true
    restart: always
    user: node
    hostname: own-name
    working_dir: /tmp
    environment: { GIVEN: "a 'b'", REPLACED: old }
  ${name}-bare:
    image: ghcr.io/shopify/toxiproxy:2.12.0
    entrypoint: [/toxiproxy, -port, "9001"]
    command: []
    restart: always
    hostname: bare-name
    volumes: ["./${name}:/bound"]`;
}

export function shellIn(services: Services, service: string) {
  return async (script: string, more = {}) => {
    const argv = ["sh", "-c", script];
    const result = await services.run({ service, argv, timeoutMs: WITHIN_MS, ...more });
    return "error" in result ? result : { ...result, stdout: result.stdout.toString() };
  };
}

/** @param limitMs a time limit within which a shell has surely started its programs */
export async function checkCommands(t: Test, services: Services, service: string, limitMs = 1_500) {
  const shell = shellIn(services, service);
  const env = { REPLACED: 'new "é"\n' };
  t.same(
    await shell(
      'stat -c %U /proc/self/; pwd; echo "$GIVEN $REPLACED"; cat; echo no >/dev/stderr; exit 3',
      { env },
    ),
    { status: 3, stdout: "node\n/tmp\na 'b' new \"é\"\n\n", stderr: "no\n" },
    `${service}: user, folder, environment, closed input and status`,
  );
  const input = "ü".repeat(200_000);
  t.same(
    await shell(`perl -0777 -ne 'print length, "\\n"'`, { input }),
    { status: 0, stdout: "400000\n", stderr: "" },
    "input",
  );
  t.match(await shell("kill -9 $$"), { status: 137 }, "a signal");
  const missing = await services.run({ service, argv: ["nothing"], timeoutMs: WITHIN_MS });
  t.match(missing, { status: 127, stdout: { length: 0 } }, "a missing program");
  const eight = [1, 2, 3, 4, 5, 6, 7, 8];
  t.match(
    await Promise.all(eight.map((number) => shell(`echo ${number}`))),
    eight.map((number) => ({ stdout: `${number}\n` })),
    "eight at once",
  );
  const escaping = `(perl -e "syscall ${SETSID}; exec qw(sleep 771)" &); (env -i sleep 772 &)
    : >began; exec env -i sleep 773`;
  const late = { error: `${service} gave no result within ${limitMs / 1_000} s` };
  t.same(await shell(escaping, { timeoutMs: limitMs }), late, "the time limit");
  const left = await shell(
    `echo bega?; cat /proc/[0-9]*/cmdline | perl -ne 'print /sleep.77[1-3]/g'`,
  );
  t.equal("stdout" in left && left.stdout, "began\n", "kills all that it started");
  const server = { service: `${service}-bare`, argv: ["/toxiproxy", "-port", "9002"] };
  for (const turn of ["also without a shell", "so its port is free again"])
    t.match(await services.run({ ...server, timeoutMs: limitMs }), { error: /within/ }, turn);
  const stranger = await shellIn(services, "stranger")("true");
  t.same(stranger, { error: "stranger is not running" });
}

/** The name, size and content of each file of a folder. */
export function filesIn(found: PathContent | NoResult): string[][] {
  const listing = "kind" in found && found.kind === "folder" ? found.bytes.toString() : "";
  return [...listing.matchAll(/(.*?)\0(.*?)\0(.*?)\0/gs)].map(([, ...fields]) => fields);
}

export async function checkPaths(t: Test, services: Services, service: string) {
  const look = (path: string, where = `${service}-bare`) =>
    services.inspect({ service: where, path, timeoutMs: WITHIN_MS });
  const file = (text: string) => ({ kind: "file", bytes: Buffer.from(text) });
  t.same(await look("/bound/inner/note"), file("bound"), `${service}: a bound file`);
  const files = filesIn(await look("/bound"));
  t.equal(files.length, 3, "a link counts as one file");
  t.has(
    files.toSorted((left, right) => String(left).localeCompare(String(right))),
    [
      ["absolute", "13", "/etc/hostname"],
      ["inner/note", "5", "bound"],
    ],
  );
  const linked = { ...file("bare-name\n"), target: "/etc/hostname" };
  t.same(await look("/bound/absolute"), linked, "a link stays in the service's root");
  for (const path of ["/bound/outside", "/../../usr/bin/perl", "/bound/inner/note/below"])
    t.same(await look(path), { kind: "absent" }, path);
  await shellIn(services, service)("mkfifo pipe; : >'- odd\n'");
  t.same(await look("- odd\n", service), file(""), "a relative path");
  t.match(await look("pipe", service), { error: /neither a file nor a folder at .tmp.pipe/ });
}

/** Its restart policy brings the service back. */
export async function checkExit(t: Test, services: Services, service: string) {
  const crash = "read -r main _ </proc/1/task/1/children; kill $main; sleep 30";
  const result = await shellIn(services, service)(crash);
  t.same(result, { error: `${service} stopped meanwhile` }, "an exit gives no status");
}

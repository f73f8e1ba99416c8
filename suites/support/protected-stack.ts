/** A user's project with a protected service, driven by the commands of the guide. */
import { randomBytes } from "node:crypto";
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import pg from "pg";
import type { Test } from "tap";
import type { ClusterStatus } from "../../chaos/uses/cluster/control/control.ts";
import { pause } from "../../harness/bed/process/deadline.ts";
import { packageRoot } from "../../harness/support/package-paths.ts";
import { faultline, waitFor } from "./command.ts";
import { findCompose } from "./docker.ts";

export const GUESTBOOK = join(packageRoot(), "docs/examples/guestbook");

/** @param requests the file that becomes its `requests.http`. The example's own has a `COUNT` */
export function copyOfGuestbook(t: Test, requests = "by-id.http"): string {
  const folder = t.testdir();
  cpSync(GUESTBOOK, folder, { recursive: true });
  cpSync(join(GUESTBOOK, requests), join(folder, "requests.http"));
  return folder;
}

/** Six members, three stores of data, a job, a shared volume and three servers on one port. */
export function copyOfGallery(t: Test): string {
  const folder = copyOfGuestbook(t);
  cpSync(join(packageRoot(), "suites/e2e/compose/files/gallery"), folder, { recursive: true });
  return folder;
}

export class ProtectedStack {
  readonly name = `faultline-${randomBytes(5).toString("hex")}`;
  /** Variables for Compose. */
  readonly env: Record<string, string> = {
    COMPOSE_PROJECT_NAME: this.name,
    COMPOSE_FILE: "compose.yml:faultline.yml",
    PORT: "0",
    FAULTLINE_PORT: "0",
    FAULTLINE_PORT_B: "0",
    FAULTLINE_CONSOLE_PORT: "0",
  };
  readonly #folder: string;
  readonly #program = findCompose();

  constructor(folder: string) {
    this.#folder = folder;
  }

  /** Runs `init`, by default for `db`. `FAULTLINE_PACKAGE` names an installed package to use. */
  async init(flags = ""): Promise<string> {
    // The workflow goes to the nearest repository.
    mkdirSync(join(this.#folder, ".git"), { recursive: true });
    const root = process.env["FAULTLINE_PACKAGE"];
    const { exitCode, stdout, stderr } = await faultline(
      `init ${flags.includes("--guest") ? "" : "--guest ./compose.yml#db "}${flags}`.trim(),
      this.#folder,
      root,
    ).ended;
    if (exitCode !== 0) throw new Error(stderr);
    return stdout;
  }

  async compose(line: string, ...more: readonly string[]): Promise<string> {
    const [file, ...args] = await this.#program;
    const options = { cwd: this.#folder, env: this.env, stdin: "ignore" } as const;
    return (await execa(file, [...args, ...line.split(" "), ...more], options)).stdout;
  }

  up(): Promise<string> {
    return this.compose("up -d --wait --wait-timeout 180");
  }

  async port(service: string, inner: number): Promise<number> {
    return Number((await this.compose(`port ${service} ${inner}`)).split(":").at(-1));
  }

  faultline(line: string): Promise<string> {
    return this.compose(`exec -T controller faultline ${line}`);
  }

  inMember(host: string, member: string, script: string): Promise<string> {
    return this.compose(`exec -T host-${host} in-member ${member} sh -c`, script);
  }

  /** Waits until the VM is redundant, and returns its active host. */
  redundant(): Promise<string> {
    return eventually(async () => {
      const [vm] = (JSON.parse(await this.faultline("status --json")) as ClusterStatus).vms ?? [];
      return vm?.redundant === true ? vm.active : null;
    });
  }
}

/** Protects `db` in the folder's compose.yml, and removes the project after `use`. */
export async function withProtected(
  t: Test,
  folder: string,
  use: (stack: ProtectedStack) => Promise<void>,
  flags = "",
): Promise<void> {
  const stack = new ProtectedStack(folder);
  const data = existsSync(join(folder, "faultline.yml")) ? "keeps its data" : "starts empty";
  t.match((await stack.init(flags)).replaceAll(/\s+/g, " "), `protected copy ${data}`);
  try {
    await stack.compose("build controller");
    await use(stack);
  } catch (error: unknown) {
    t.comment((await stack.compose("logs --no-log-prefix --tail 150")).replace(/^\{.*\n?/gm, ""));
    throw error;
  } finally {
    await stack.compose("down -v -t 0");
  }
}

/** As `waitFor`, for a request that fails during a failover. */
export function eventually<Value>(read: () => Promise<Value>): Promise<NonNullable<Value>> {
  let last: unknown = read;
  const attempt = async (): Promise<Value | null> => {
    const value = await read().catch((error: unknown) => {
      last = error;
      return null;
    });
    if (!value) await pause(200);
    return value;
  };
  return waitFor(attempt, () => String(last));
}

/** Writes numbered rows before, during and after the fault, and returns those acknowledged. */
export async function writeThrough(
  write: (row: number) => Promise<unknown>,
  fault: () => Promise<unknown>,
): Promise<readonly number[]> {
  const acknowledged: number[] = [];
  const stop = new AbortController();
  const writing = (async () => {
    for (let row = Date.now() * 1_000; !stop.signal.aborted; row += 1)
      await write(row).then(
        () => acknowledged.push(row),
        () => pause(100),
      );
  })();
  const writeMore = (): Promise<boolean> => {
    const wanted = acknowledged.length + 50;
    return waitFor(() => acknowledged.length >= wanted);
  };
  try {
    await writeMore();
    await fault();
    await writeMore();
  } finally {
    stop.abort();
    await writing;
  }
  return acknowledged;
}

/** A client of the guest book's database, outside Docker. */
export async function guestbookClient(
  stack: ProtectedStack,
  password = "open-sesame",
): Promise<pg.Pool> {
  const port = await stack.port("switch-a", 5_432);
  const timeouts = { connectionTimeoutMillis: 5_000, query_timeout: 30_000, allowExitOnIdle: true };
  return new pg.Pool({ host: "127.0.0.1", port, user: "postgres", password, ...timeouts }).on(
    "error",
    () => undefined,
  );
}

export function signThrough(
  pool: pg.Pool,
  fault: () => Promise<unknown>,
): Promise<readonly number[]> {
  return writeThrough((row) => pool.query("INSERT INTO entries (id) VALUES ($1)", [row]), fault);
}

export async function lostOf(pool: pg.Pool, acknowledged: readonly number[]): Promise<number> {
  const { rows } = await eventually(() =>
    pool.query("SELECT FROM entries WHERE id = ANY($1)", [acknowledged]),
  );
  return acknowledged.length - rows.length;
}

/** Replaces a text that the file must have. */
export function edit(folder: string, file: string, old: string, text: string): void {
  const content = readFileSync(join(folder, file), "utf8");
  if (!content.includes(old)) throw new Error(`${file} has no ${old}`);
  writeFileSync(
    join(folder, file),
    content.replaceAll(old, () => text),
  );
}

/** A live cluster with the guest book, whose application logs each write that it acknowledges. */
import type { Test } from "tap";
import type { ClusterStatus } from "../../chaos/uses/cluster/control/control.ts";
import { pause } from "../../harness/bed/process/deadline.ts";
import type { Incident } from "../../harness/record/incidents.ts";
import {
  copyOfGuestbook,
  edit,
  eventually,
  guestbookClient,
  ProtectedStack,
} from "./protected-stack.ts";

const REPLY = "    return [201,";

export class GameDay {
  readonly stack: ProtectedStack;

  private constructor(stack: ProtectedStack) {
    this.stack = stack;
  }

  /** Calls `use` once the cluster has tested its reads, and then removes the project. */
  static async run(
    t: Test,
    { flags, fsync = "on" }: { readonly flags: string; readonly fsync?: string },
    use: (day: GameDay) => Promise<void>,
  ): Promise<void> {
    const folder = copyOfGuestbook(t, "requests.http");
    edit(folder, "app.mjs", REPLY, `    console.log("signed", name);\n${REPLY}`);
    // The ports of a protected service must be the same for `init` and `up`.
    edit(folder, "compose.yml", `\${PORT:-8080}`, "18082");
    const stack = new ProtectedStack(folder);
    stack.env["FSYNC"] = fsync;
    await stack.init(`${flags} --workload ./requests.http`);
    const day = new GameDay(stack);
    try {
      await stack.compose("build controller");
      await day.up();
      await use(day);
    } finally {
      await stack.compose("down -v -t 0");
    }
  }

  async up(): Promise<void> {
    await this.stack.up();
    await this.until(({ application }) => application?.readBack?.state === "ready");
    await this.stack.redundant();
  }

  async status(): Promise<ClusterStatus> {
    return JSON.parse(await this.stack.faultline("status --json")) as ClusterStatus;
  }

  /** It outlasts the wait for late writes, and the proof in an emulated VM. */
  async until<Value>(read: (status: ClusterStatus) => Value): Promise<NonNullable<Value>> {
    for (const end = Date.now() + 480_000; Date.now() < end; ) {
      const value = read(await eventually(() => this.status()));
      if (value) return value;
      await pause(1_000);
    }
    throw new Error(await this.stack.faultline("status"));
  }

  /** The incident with this cause, once its lost writes are known. */
  checked(cause: string): Promise<Incident> {
    return this.until(({ incidents }) =>
      incidents?.find(
        ({ causes, writes }) => causes.includes(cause) && writes?.state === "checked",
      ),
    );
  }

  /** The ids of the cluster's acknowledged writes that lack a row, according to SQL. */
  async lostBySql(): Promise<readonly number[]> {
    const log = await this.stack.compose("logs --no-log-prefix");
    const signed = new Set(log.match(/(?<=signed guest-)\d{10}/g));
    if (signed.size === 0) throw new Error("the application has logged no write");
    const pool = await guestbookClient(this.stack);
    const query = "SELECT name FROM entries INTERSECT SELECT name FROM cards";
    const { rows } = await eventually(() => pool.query<{ name: string }>(query));
    await pool.end();
    const stored = new Set(rows.map(({ name }) => name));
    return [...signed].filter((id) => !stored.has(`guest-${id}`)).map(Number);
  }
}

/**
 * Follows the supervisor of a compose guest through one boot, and turns its reports into events.
 * harness/guests/compose/README.md lists the reports.
 */
import { hintOf } from "./boot-failures.ts";
import type { Report } from "./supervisor.ts";

const ENDS_WAIT = ["started", "listening", "completed", "exited", "left-down"];

export class Members {
  /** Resolves once the supervisor lets clients in. */
  readonly ready: Promise<void>;
  readonly #report: Report;
  /** What each member is waiting for. */
  readonly #awaited = new Map<string, string>();
  #onReady: (() => void) | undefined;
  #hasFailed = false;

  constructor(report: Report) {
    this.#report = report;
    this.ready = new Promise((resolve) => {
      this.#onReady = resolve;
    });
  }

  /** Such as `db to be healthy`. Empty if the supervisor waits for nothing. */
  get awaited(): string {
    return [...new Set(this.#awaited.values())].join(", and ");
  }

  take(line: string): void {
    const [kind, member = "", ...words] = line.split(" ");
    if (kind === "awaits") this.#awaited.set(member, words.join(" "));
    else if (kind === "member") this.#takeState(member, words);
    else if (kind === "plan") this.#takePlan(line.slice(kind.length));
    else if (kind === "failed") this.#takeFailure(member, words);
    else if (kind === "ready") {
      this.#awaited.clear();
      this.#onReady?.();
    }
  }

  #takePlan(json: string): void {
    try {
      this.#report("guest-boot", JSON.parse(json) as Readonly<Record<string, unknown>>);
    } catch {
      // A boot that was killed may have written half of the line.
    }
  }

  /** The scripts around the one that failed then fail too, so only the first code is the cause. */
  #takeFailure(code: string, [member = "-"]: readonly string[]): void {
    if (this.#hasFailed) return;
    this.#hasFailed = true;
    const hint = hintOf(code, member);
    this.#report("guest-failed", { code, ...(member !== "-" && { member }), hint });
  }

  #takeState(member: string, [state = "", ...details]: readonly string[]): void {
    if (ENDS_WAIT.includes(state)) this.#awaited.delete(member);
    this.#report("guest-member", { member, state, ...fieldsOf(state, details) });
  }
}

function fieldsOf(state: string, details: readonly string[]): Readonly<Record<string, unknown>> {
  const [first, second] = details;
  if (state === "waiting")
    return {
      hasCheck: details.includes("has-check"),
      isJob: details.includes("is-job"),
      isServing: details.includes("is-serving"),
    };
  if (first === "unawaited") return { isAwaited: false };
  if (state === "left-down")
    return { cause: first, ...(second !== undefined && { dependency: second }) };
  return first === undefined ? {} : { status: Number(first) };
}

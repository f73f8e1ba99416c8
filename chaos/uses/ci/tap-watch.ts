/**
 * Loaded into each of tap's processes under `faultline suite`. It logs the start and the end of every
 * test, because tap prints a test's name only with its first result, which a hung test never has.
 */
import { isMainThread } from "node:worker_threads";
import {
  logLine,
  TAP_ROOT,
  type TestChange,
  type TestPlace,
  TITLE,
  titler,
} from "../../run/suite/test-log.ts";

interface TapTest {
  readonly name: string;
  readonly timedOut?: boolean;
  readonly parent?: TapTest;
  [TITLE]?: string;
  on(event: "subtestStart" | "subtestEnd" | "timeout", listener: (test: TapTest) => void): unknown;
}

const { env } = process;

function log(kind: TestChange["kind"], place: TestPlace): void {
  logLine({ kind, ...place }, env);
}

function hasTimedOut(test: TapTest | undefined): boolean {
  return test !== undefined && (test.timedOut === true || hasTimedOut(test.parent));
}

function watch(test: TapTest, place: TestPlace): void {
  const titleOf = titler();
  const placeOf = (subtest: TapTest): TestPlace => ({
    file: place.file,
    names: [...place.names, subtest.name],
    titles: [...place.titles, subtest[TITLE] ?? subtest.name],
  });
  log("started", place);
  test.on("timeout", () => log("timeout", place));
  test.on("subtestStart", (subtest) => {
    subtest[TITLE] = titleOf(subtest.name);
    watch(subtest, placeOf(subtest));
  });
  test.on("subtestEnd", (subtest) => {
    if (!hasTimedOut(subtest)) log("ended", placeOf(subtest));
  });
}

/** For a file that it had to kill, the runner may print no timeout, or that of another file. */
function watchRunner(runner: TapTest): void {
  const files: TapTest[] = [];
  runner.on("subtestStart", (file) => files.push(file));
  process.on("exit", () => {
    for (const { name, timedOut } of files)
      if (timedOut === true) logLine({ kind: "expired", file: name }, env);
  });
}

function watchRoot(root: TapTest): void {
  if (env["TAP_CHILD_ID"] === undefined) watchRunner(root);
  else watch(root, { file: process.argv[1] ?? "", names: [], titles: [] });
}

if (isMainThread) {
  let root = Reflect.get(globalThis, TAP_ROOT) as TapTest | undefined;
  if (root !== undefined) watchRoot(root);
  Object.defineProperty(globalThis, TAP_ROOT, {
    configurable: true,
    get: () => root,
    set(created: TapTest) {
      root = created;
      watchRoot(created);
    },
  });
}

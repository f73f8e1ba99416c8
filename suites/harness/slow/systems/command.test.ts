/** How a command of Docker's ends, with `sh` in its place. */
import t from "tap";
import { attemptWith } from "../../../../harness/docker/command.ts";

const attempt = attemptWith({ PATH: process.env["PATH"] });

await t.test("a command gets its input and only the given variables", async (t) => {
  const outcome = await attempt(["sh", "-c", 'cat; echo "no$HOME" >&2; exit 3'], { input: "in\n" });
  t.hasStrict(outcome, { isOk: false, status: 3, stdout: "in\n", stderr: "no\n", all: "in\nno\n" });
  t.hasStrict(await attempt(["true"], { input: "unread".repeat(100_000) }), { isOk: true });
  t.hasStrict(await attempt(["no-such-program"]), { status: null, isMissing: true, all: "" });
});

await t.test("a timeout ends the wait, although a plugin keeps the pipes open", async (t) => {
  for (const end of ["wait", "exit"]) {
    const outcome = await attempt(["sh", "-c", `sleep 60 & echo $!; ${end}`], { withinMs: 1_000 });
    t.hasStrict(outcome, { isOk: false, status: null, isTimedOut: true }, end);
    t.match(outcome.stdout, /^\d+\n$/, "the output so far is kept");
    t.ok(process.kill(Number.parseInt(outcome.stdout, 10)), "the plugin still ran");
  }
});

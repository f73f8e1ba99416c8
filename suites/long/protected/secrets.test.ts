/** No file of a result has a login's token, whoever logged it and however the run ended. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { assertHidden, interruptAt, startPlanted } from "../../support/planted-token.ts";

const options = { skip, timeout: 900_000 };
t.setTimeout(4 * options.timeout);

const BESIDE = "run level2/kill-active --guest ./compose.yml#db";
const WHOLE = "run level2/kill-active --guest ./compose.yml";
const LIMITS = "limits --guest ./compose.yml#db --level 2 --rtt 2ms --objective requestp50<5s";
const RETRYING = /the write failed .*retrying/;

for (const [name, line] of Object.entries({
  "a service beside the guest": BESIDE,
  "a whole stack": WHOLE,
  "--system": "run crash/db --system ./compose.yml",
  "Level 3": "run level3/kill-active --guest ./compose.yml",
  limits: LIMITS,
})) {
  await t.test(name, options, (t) => assertHidden(t, startPlanted(t, line), 0));
}

await t.test("a run whose first write is refused", options, (t) =>
  assertHidden(t, startPlanted(t, WHOLE, "refused"), 4),
);

for (const [name, line] of Object.entries({ run: WHOLE, limits: LIMITS })) {
  await t.test(`Ctrl-C while ${name} retries the first write`, options, async (t) => {
    const running = startPlanted(t, line, "down");
    await interruptAt(t, running, RETRYING);
    await assertHidden(t, running, 130);
  });
}

for (const [phase, line] of Object.entries({
  "the boot": /starting stack/,
  "the read-back": /reading back/,
})) {
  await t.test(`Ctrl-C during ${phase} leaves a verdict`, options, async (t) => {
    const running = startPlanted(t, WHOLE);
    await interruptAt(t, running, line);
    t.match(readFileSync(join(running.out, "runs/latest/verdict.json"), "utf8"), "interrupted");
  });
}

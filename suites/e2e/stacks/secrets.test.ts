/** No file of a result has a login's token. suites/long/protected has the other kinds of run. */
import t from "tap";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { assertHidden, interruptAt, startPlanted } from "../../support/planted-token.ts";

const options = { skip, timeout: 600_000 };
t.setTimeout(options.timeout);

await t.test("Ctrl-C ends the first write's retries under --system", options, async (t) => {
  const running = startPlanted(t, "run crash/db --system ./compose.yml", "down");
  await interruptAt(t, running, /the write failed .*retrying/);
  await assertHidden(t, running, 130);
});

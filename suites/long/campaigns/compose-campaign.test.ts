/**
 * A campaign (simulated runs over many seeds) runs on workers in containers. This tests the compose
 * profile of docs/guides/simulation.md.
 */
import t from "tap";
import { faultline } from "../../support/command.ts";
import { newProject, skipWithoutDocker as skip } from "../../support/docker.ts";

t.setTimeout(900_000);

await t.test("workers in containers run a campaign", { skip, timeout: 900_000 }, async (t) => {
  const project = await newProject({ FAULTLINE_QUEUE_PORT: "0" });
  t.teardown(() => project.remove());
  const compose = (line: string) => project.compose("--profile", "campaign", ...line.split(" "));
  await compose("up -d --build --scale worker=2 worker");
  const sim = "sim swarm/calm --seeds 1..3";
  t.match(await compose(`run --rm -T worker faultline ${sim}`), /^PASS.*3 of 3 seeds/m);
  const outside = faultline(
    `${sim} --queue redis://${await compose("port queue 6379")}`,
    t.testdir(),
  );
  t.match(
    await outside.ended,
    { exitCode: 0, stdout: /with 2 threads/ },
    "the image has the same build as the checkout",
  );
});

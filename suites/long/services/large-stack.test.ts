/** A live cluster with 100 members. */
import t from "tap";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { eventually, ProtectedStack } from "../../support/protected-stack.ts";

const options = { skip, timeout: 900_000 };
t.setTimeout(options.timeout);

await t.test("a stack of 100 services starts", options, async (t) => {
  const common = { image: "redis:7.2-alpine", restart: "always", stop_grace_period: "1s" };
  // Each ends unless it reaches the store by its name. Then it waits on an empty list.
  const worker = {
    ...common,
    entrypoint: ["redis-cli", "-h", "db", "blpop", "jobs", "0"],
  };
  const workers = Array.from(
    { length: 99 },
    (_, index) => [`order-consumer-${index}`, worker] as const,
  );
  const db = { ...common, command: "redis-server --protected-mode no", volumes: ["db:/data"] };
  const file = { services: { db, ...Object.fromEntries(workers) }, volumes: { db: {} } };
  const stack = new ProtectedStack(
    t.testdir({
      "compose.yml": JSON.stringify(file),
      node_modules: { faultline: t.fixture("symlink", packageRoot()) },
    }),
  );
  try {
    await stack.init("--guest ./compose.yml");
    await stack.compose("build controller");
    // Starting the 100 idle containers that stand for the members would starve two cores.
    await stack.compose("up -d --wait --wait-timeout 600 controller switch-a switch-b");
    await stack.redundant();
    // A worker that starts before the store exits, and must then run for a while to count as up.
    const count = await eventually(async () =>
      /100 of 100 up/.exec(await stack.faultline("status")),
    );
    t.equal(count[0], "100 of 100 up");
  } finally {
    await stack.compose("down -v -t 0");
  }
});

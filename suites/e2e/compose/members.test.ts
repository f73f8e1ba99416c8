/**
 * The members of a guest start and end as the same services do under plain Compose. The full size
 * compares forty generated stacks. Those that start share a project, since they share nothing else.
 */
import { join } from "node:path";
import t from "tap";
import { skipWithoutDocker } from "../../support/docker.ts";
import { generateStack } from "../../support/generated-stacks/generate.ts";
import {
  asGuest,
  buildServiceImage,
  marksBefore,
  underCompose,
} from "../../support/generated-stacks/outcome.ts";
import { sampled } from "../../support/size.ts";
import { needsImage } from "../../support/vm-image.ts";

const options = { skip: skipWithoutDocker || needsImage().skip, timeout: 600_000 };
t.setTimeout(3_600_000);

const range = (from: number, count: number): readonly number[] =>
  Array.from({ length: count }, (_, index) => from + index);
const STARTING = range(1, 36).map((seed) => generateStack(seed));
const FAILING = range(0, 4).map((failure) => [generateStack(37 + failure, failure)]);
const PER_PROJECT = 9;

const starting = sampled(STARTING, 3);
const projects = range(0, Math.ceil(starting.length / PER_PROJECT)).map((index) =>
  starting.slice(index * PER_PROJECT, (index + 1) * PER_PROJECT),
);

if (options.skip === false) await buildServiceImage(t.testdir());

for (const stacks of [...projects, ...sampled(FAILING, 1)]) {
  const names = stacks.map(({ name }) => name).join(", ");
  await t.test(`the guest agrees with Compose on ${names}`, { ...options }, async (t) => {
    const folder = t.testdir();
    const runs = [
      underCompose(join(folder, "plain"), stacks),
      asGuest(join(folder, "guest"), stacks),
    ] as const;
    // Each removes its project before the test ends.
    await Promise.allSettled(runs);
    const [plain, guest] = await Promise.all(runs);
    t.comment(JSON.stringify(plain));
    t.strictSame(guest, plain);
    t.equal(plain.culprit, stacks[0]?.culprit?.name ?? null, "the generator knows what fails");
    const started = stacks
      .flatMap(({ services }) => services)
      .filter(({ name }) => plain.services[name]?.after != null);
    t.strictSame(
      started.map(({ name }) => plain.services[name]?.after),
      started.map(marksBefore),
      "and the order that the file determines",
    );
  });
}

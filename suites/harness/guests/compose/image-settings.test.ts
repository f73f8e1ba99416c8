/** An image's settings are those of the platform that Compose runs. */
import t from "tap";
import type { Attempt } from "../../../../harness/docker/command.ts";
import { readImage } from "../../../../harness/docker/image.ts";

/** An engine with these images, by the flag that selects each. It fails for any other flag. */
function engineWith(images: Readonly<Record<string, object>>): Attempt {
  return async (command) => {
    const image = images[command.find((word) => word.startsWith("--platform")) ?? ""];
    const stdout = JSON.stringify([image]);
    const ended = { status: 0, isTimedOut: false, isMissing: false, stderr: "", all: stdout };
    return { ...ended, isOk: image !== undefined, stdout };
  };
}

const ARM = { Architecture: "arm64", Config: { Cmd: ["arm"] } };
const AMD = { Architecture: "amd64", Config: { Cmd: ["amd"] } };
const EMPTY = { Architecture: "", Config: {} };

for (const [title, images, platform, command] of [
  ["the named platform, of two", { "": ARM, "--platform=linux/amd64": AMD }, "linux/amd64", "amd"],
  ["the engine's own by default", { "": ARM, "--platform=linux/amd64": AMD }, undefined, "arm"],
  ["the only one, without the flag", { "": AMD }, "linux/x86_64", "amd"],
  ["not that of another platform", { "": ARM }, "linux/amd64", undefined],
  ["not one without settings", { "": EMPTY, "--platform=linux/amd64": AMD }, undefined, undefined],
] as const) {
  await t.test(title, async (t) => {
    t.equal((await readImage("db", engineWith(images), { platform }))?.config.Cmd[0], command);
  });
}

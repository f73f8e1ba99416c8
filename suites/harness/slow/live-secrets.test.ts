/** A live cluster finds a project's secrets, although faultline.yml has only names and paths. */
import { appendFileSync, cpSync, statSync, unwatchFile, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import {
  type SecretSources,
  writtenRedactorOf,
} from "../../../harness/guests/compose/manifest/written-secrets.ts";
import { secretInputsOf } from "../../../harness/guests/compose/project/secret-inputs.ts";
import { hideSecrets } from "../../../harness/support/secrets.ts";
import {
  keepSecretsIn,
  relaySecrets,
  writeSecrets,
} from "../../../harness/support/secrets-file.ts";
import { hideMatches, readSecrets } from "../../../node/native/secrets.ts";
import { waitFor } from "../../support/command.ts";

const COMPOSE = `include: [more/compose.yml]
secrets: { a: { file: ../key }, b: { environment: GRANTED } }
services:
  db:
    command: redis-server --requirepass Zq-command
    environment:
      PIN: 48151623
      DB_HOST: db-1.internal
      A_PASSWORD: \${UNSET:-\${ALSO_UNSET:-Zq-default}}
      B_PASSWORD: Zq-$$dollar
      URL: postgres://me:\${WORD}@db/shop
  app:
    environment: [PASSED_TOKEN, API_KEY=Zq-list, LICENCE=$LICENCE]
    env_file: [{ path: "\${STAGE}.env" }, ../outside.env, linked.env]
`;
const SHELL: Readonly<Record<string, string>> = {
  STAGE: "live",
  WORD: "rosebud",
  GRANTED: "Zq-granted",
  PASSED_TOKEN: "Zq-passed",
  INNER: "swordfish",
};
const NAMED =
  "command default $dollar list granted passed dot stage outside key included override linked later";
const SECRETS = [
  ...NAMED.split(" ").map((name) => `Zq-${name}`),
  "48151623",
  "rosebud",
  "swordfish",
];

const folder = t.testdir({
  key: "Zq-key\n",
  "outside.env": "TOKEN=Zq-outside",
  "target.env": "TOKEN=Zq-linked",
  project: {
    "compose.yml": COMPOSE,
    "override.yml": "services: { db: { environment: { C_PASSWORD: Zq-override } } }",
    ".env": "LICENCE=Zq-dot\nODD_TOKEN='a$Zq'",
    "live.env": `TOKEN=Zq-stage\nINNER_TOKEN=\${INNER}`,
    "linked.env": t.fixture("symlink", "../target.env"),
    more: { "compose.yml": "services: { job: { environment: { TOKEN: Zq-included } } }" },
  },
});

await t.test("each kind of secret is hidden, and a setting is not", async (t) => {
  const file = join(folder, "project/compose.yml");
  const inputs = secretInputsOf(
    { file, files: [file, join(folder, "project/override.yml")] },
    SHELL,
  );
  t.notMatch(JSON.stringify([inputs, [...inputs.binds]]), /Zq|dollar|rosebud|swordfish|48151623/);
  appendFileSync(file, "  added: { env_file: later.env }\n");
  writeFileSync(join(folder, "project/later.env"), "TOKEN=Zq-later");

  const bound = join(folder, "container");
  for (const [name, path] of inputs.binds) {
    const isFile = statSync(path).isFile();
    cpSync(path, join(bound, name), {
      recursive: true,
      dereference: isFile,
      verbatimSymlinks: !isFile,
    });
  }
  const sources = JSON.stringify(inputs.sources).replaceAll("/sources", bound);
  const values = Object.entries(SHELL).filter(([name]) => inputs.variables.includes(name));
  t.same(SECRETS.map(hideSecrets), SECRETS, "none was known before");
  writtenRedactorOf(JSON.parse(sources) as SecretSources, Object.fromEntries(values));
  writeSecrets(join(folder, "patterns"));
  const patterns = readSecrets(join(folder, "patterns"));
  for (const secret of SECRETS) t.equal(hideMatches(`<${secret}>`, patterns), "<[secret]>", secret);
  const ordinary = "redis-server at db-1.internal is live, with shop";
  t.equal(hideMatches(ordinary, patterns), ordinary);
  t.equal(statSync(join(folder, "patterns")).mode & 0o777, 0o600);
});

await t.test("a running controller passes on a new password, and keeps the old", async (t) => {
  const source = join(folder, "source");
  const target = join(folder, "target");
  const onHost = (): string => hideMatches("first-1 second-2", readSecrets(target));
  const change = (word: string): void =>
    writeFileSync(source, JSON.stringify([{ source: word, flags: "g" }]));
  change("first-1");
  relaySecrets(source);
  keepSecretsIn(target);
  // The relay would write into the folder while tap removes it.
  t.teardown(() => unwatchFile(source));
  t.equal(onHost(), "[secret] second-2");
  // The watch takes its first look in the background, so one write may come too early.
  await waitFor(() => {
    change("second-2");
    return onHost() === "[secret] [secret]";
  });
  t.equal(hideSecrets("first-1 second-2"), "[secret] [secret]");
});

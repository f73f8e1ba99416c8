/** Where the files of a compose guest's members live. */
import { join } from "node:path";
import t from "tap";
import { warningsOn } from "../../../../chaos/cli/start/init/guest-notes.ts";
import { notesOnUnusedSettings } from "../../../../harness/guests/compose/plan/launch.ts";
import { mountsOf, problemsOfMounts } from "../../../../harness/guests/compose/plan/mounts.ts";
import { volumesOf } from "../../../../harness/guests/compose/plan/volumes.ts";
import { resolveIn } from "../../../../harness/guests/compose/prepare/member.ts";
import { problemsOfStart } from "../../../../harness/guests/compose/prepare/start-check.ts";
import { problemsOfProject } from "../../../../harness/guests/compose/project/refusals.ts";
import {
  guestOf,
  type Image,
  POSTGRES,
  REDIS,
  single,
  textOf,
} from "../../../support/compose-guest.ts";

await t.test("a server's data on a tmpfs is refused by init and at each start", async (t) => {
  const moved = { ...POSTGRES, Env: ["PGDATA=/pg"] };
  const cases: readonly (readonly [object, Image, string | null])[] = [
    [{}, POSTGRES, null],
    [{ environment: { PGDATA: "/pg" } }, POSTGRES, "PGDATA"],
    [{ environment: { PGDATA: "/data/../pg" } }, POSTGRES, "PGDATA"],
    [{}, moved, "PGDATA"],
    [{ environment: { PGDATA: "/data/" } }, moved, null],
    [{ command: ["postgres", "-D", "/data/pg"] }, moved, null],
    [{ command: ["postgres", "-D", "/pg"] }, POSTGRES, "-D"],
    [{ command: ["-D/pg"] }, POSTGRES, "-D"],
    [{}, { ...POSTGRES, Cmd: ["postgres", "-D", "/pg"] }, "-D"],
    [{ command: ["-c", "data_directory=/pg"] }, POSTGRES, "-c data_directory"],
    [{ command: ["sh", "-c", 'exec redis-server --dir "/pg"'] }, REDIS, "--dir"],
    [{ command: ["--dir", "/pg"] }, REDIS, "--dir"],
    [{ command: ["--dir", "/pg", "--dir", "/data"] }, REDIS, null],
    [{ environment: { VALKEY_EXTRA_FLAGS: "--dir /pg" } }, REDIS, "--dir"],
    [{ command: ["mysqld", "--datadir=/pg"] }, {}, "--datadir"],
    [{ command: ["mongod", "--dbpath", "/pg"] }, {}, "--dbpath"],
    [{ command: ["serve", "--dir", "/pg", "-D", "/pg"] }, {}, null],
  ];
  for (const [db, image, setting] of cases) {
    const [member, guest] = single({ ...db, tmpfs: "/pg" }, image);
    const wanted = setting === null ? /^$/ : new RegExp(`^(db: )?${setting} puts its data in /pg,`);
    const title = JSON.stringify([db, image.Cmd, image.Env]);
    const mounts = mountsOf(member, guest);
    t.match(textOf(problemsOfMounts(member, guest)), wanted, title);
    t.match(problemsOfStart({ mounts }, member.invocation, String).join(), wanted, title);
    t.same(problemsOfMounts(...single(db, image)), [], "the writable layer is mirrored");
  }
  t.match(textOf(problemsOfMounts(...single({ tmpfs: "/data" }, REDIS))), "/data, on a tmpfs");
  t.match(textOf(problemsOfMounts(...single({ environment: { PGDATA: "/dev/shm/pg" } }))), "tmpfs");
});

await t.test("links resolve inside the image", async (t) => {
  const root = t.testdir({
    run: {},
    file: "",
    var: { run: t.fixture("symlink", "../run"), out: t.fixture("symlink", "../../../..") },
  });
  t.equal(resolveIn(root, "/var/run/new/deep"), "/run/new/deep");
  t.equal(resolveIn(root, "/var/out/etc"), "/etc");
  t.equal(resolveIn(root, "/file/a/b"), "/file/a/b");
});

await t.test("a bind mount is replaced, overlaid, copied or only read", async (t) => {
  const folder = t.testdir({ full: { file: "", inner: {} }, empty: { ".gitkeep": "" } });
  const bind = (source: string, target: string, more = {}): object => ({
    volumes: [{ type: "bind", source: join(folder, source), target, ...more }],
  });
  const outcome = (db: object, image: Image, others = {}): string => {
    const [member, guest] = single(db, image, others, folder);
    return textOf(problemsOfProject(guest)) || String(mountsOf(member, guest)[0]?.kind);
  };
  t.equal(outcome(bind("full", "/data"), REDIS), "volume");
  t.equal(outcome({ ...bind("full", "/srv"), working_dir: "/srv" }, REDIS), "volume");
  t.equal(outcome({ ...bind("full", "/srv"), command: ["--dir", "/srv/a"] }, REDIS), "volume");
  for (const source of ["full", "empty", "missing"])
    t.equal(outcome(bind(source, "/database"), POSTGRES), "folder");
  const bitnami = { ...POSTGRES, Volumes: ["/data", "/docker-entrypoint-initdb.d"] };
  t.equal(outcome(bind("full", "/docker-entrypoint-initdb.d"), bitnami), "folder");
  t.equal(outcome(bind("full/file", "/app.sqlite"), POSTGRES), "file");
  t.equal(outcome(bind("full", "/data/certs", { read_only: true }), POSTGRES), "input");
  t.equal(outcome(bind("full", "/certs"), POSTGRES, { app: bind("full", "/certs") }), "input");
  t.match(
    outcome(bind("missing", "/run"), POSTGRES, { app: bind("missing", "/run") }),
    "connect by TCP",
  );
  t.match(
    outcome(bind("full", "/data"), POSTGRES, { backup: bind("full/inner", "/wal") }),
    "backup shares",
  );
  t.equal(
    outcome(bind("full", "/data"), POSTGRES, { backup: bind("full-dumps", "/to") }),
    "volume",
  );

  const beside = (source: string) =>
    warningsOn(
      single(bind("full", "/www"), POSTGRES, { web: bind(source, "/") }, folder)[1],
    ).join();
  t.match(beside("full/inner"), "web will not see what db writes to ./full");
  t.notMatch(beside("empty"), "will not see");
  const services = {
    site: bind("full", "/www"),
    web: bind("full/inner", "/public", { read_only: true }),
  };
  const stack = guestOf(services, { folder, images: { site: { Volumes: ["/www"] } } });
  t.match(
    stack.members.flatMap((member) => mountsOf(member, stack)),
    [
      { kind: "folder", place: "project/full", isReadOnly: false },
      {
        kind: "folder",
        place: "project/full",
        subpath: "/inner",
        input: "/inputs/site/0",
        isReadOnly: true,
      },
    ],
    "members see each other's changes, and an application keeps the user's files",
  );
  const notes = (db: object): string => {
    const [, guest] = single(db, { ...POSTGRES, ExposedPorts: ["7001"] });
    return [...warningsOn(guest), ...notesOnUnusedSettings(guest)].join(" ");
  };
  t.match(notes(bind("full", "/data/certs")), "without your files: /data/certs.");
  t.notMatch(notes(bind("full", "/data/certs", { read_only: true })), "/data/certs");
  t.match(
    notes({ logging: {}, shm_size: "1" }),
    /not forwarded.*: 7001\..*will not apply: logging\./,
  );
});

await t.test("volumes are stored by name, and anonymous ones apart", async (t) => {
  const at = (target: string): object => ({
    volumes: [{ type: "volume", source: "files", target }],
  });
  const services = { app: at("/a"), worker: at("/b"), db: {}, cache: { command: ["--save", ""] } };
  t.match(volumesOf(guestOf(services, { images: { db: POSTGRES, cache: REDIS } })), [
    { path: "/data/volumes/files", members: ["app", "worker"], advice: "fsync the file" },
    { path: "/data/volumes/db%3A%2Fdata", name: /^\/data$/, advice: "synchronous_commit" },
    { path: "/data/volumes/cache%3A%2Fdata", advice: "--appendfsync always" },
  ]);
  t.match(problemsOfProject(guestOf(services, { listed: ["app"] })), [{ add: "worker" }]);
});

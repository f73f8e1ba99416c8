"""Writes sqlite-states.json.gz: the files of databases that are open, by their suffix."""
import base64, gzip, json, os, pathlib, sqlite3, tempfile

ODD_NAMES = ['a"b', "a'b", "a.b", "a b;", "a`b", "a\\", "Größe", "a\nb", "%s:x", "errors"]
states = {}


def keep(state, path):
    files = {it: pathlib.Path(path + it) for it in ["", "-wal", "-journal"]}
    states[state] = {it: base64.b64encode(file.read_bytes()).decode() for it, file in files.items() if file.exists()}


with tempfile.TemporaryDirectory() as folder:
    path = os.path.join(folder, "log")
    db = sqlite3.connect(path, isolation_level=None)
    db.create_collation("own", lambda left, right: (left > right) - (left < right))
    db.executescript("PRAGMA page_size = 512; PRAGMA journal_mode = WAL")
    for name in ODD_NAMES:
        db.execute('CREATE TABLE "%s" AS SELECT 1 AS n' % name.replace('"', '""'))
    db.executescript("""CREATE TABLE orders (id INTEGER PRIMARY KEY AUTOINCREMENT, item TEXT, more BLOB);
        CREATE INDEX items ON orders (item COLLATE own); CREATE VIEW recent AS SELECT * FROM orders;
        PRAGMA wal_checkpoint(TRUNCATE)""")
    for _ in range(5):
        db.execute("INSERT INTO orders (item) VALUES ('tea')")
    keep("wal", path)  # Five orders, all in the log.
    db.execute("INSERT INTO orders (item) VALUES ('tea')")
    keep("grown", path)  # A sixth one.
    db.executescript("PRAGMA wal_checkpoint(RESTART); INSERT INTO errors VALUES (2)")
    keep("restarted", path)  # The orders are in the database, and the log has only a new error.

    path = os.path.join(folder, "journal")
    db = sqlite3.connect(path, isolation_level=None)
    db.executescript("PRAGMA page_size = 512; PRAGMA cache_size = 2; CREATE TABLE orders (item)")
    db.executemany("INSERT INTO orders VALUES (?)", [("tea" * 30,)] * 300)
    db.executescript("BEGIN; DELETE FROM orders WHERE rowid % 2 = 0")
    keep("hot", path)  # 300 orders, and a part of a deletion that is not committed.

    path = os.path.join(folder, "own")
    db = sqlite3.connect(path, isolation_level=None)
    db.create_collation("own", lambda left, right: (left > right) - (left < right))
    db.create_function("own", 1, len, deterministic=True)
    db.executescript("""PRAGMA page_size = 512;
        CREATE TABLE words (word TEXT COLLATE own PRIMARY KEY, size AS (own(word))) WITHOUT ROWID;
        INSERT INTO words VALUES ('a'), ('b'), ('c')""")
    keep("own", path)  # It needs the application's collation and function.

    path = os.path.join(folder, "wide")
    sqlite3.connect(path).executescript("PRAGMA page_size = 512; PRAGMA encoding = 'UTF-16'; CREATE TABLE a (n)")
    keep("utf16", path)

target = pathlib.Path(__file__).with_suffix(".json.gz")
target.write_bytes(gzip.compress(json.dumps(states).encode(), mtime=0))

import type { Write } from '#ledgers/lightning/replication/ports.ts';

/** What ends each write of a real node. */
const raise = (version: number): string =>
  `UPDATE vars SET intval = intval + 1 WHERE name = 'data_version' AND intval = ${version - 1}`;

/** The first write of a small node: its tables. */
export const FIRST: Write = {
  version: 1,
  statements: [
    'CREATE TABLE vars (name TEXT, intval INTEGER, PRIMARY KEY (name));',
    "INSERT INTO vars VALUES ('data_version', 0)",
    'CREATE TABLE channels (id INTEGER PRIMARY KEY, state TEXT)',
    'CREATE TABLE htlcs (id INTEGER PRIMARY KEY, channel INTEGER REFERENCES channels(id) ON DELETE CASCADE)',
    raise(1),
  ],
};

/** A write that adds a channel. Its state may be any text. */
export const addsChannel = (version: number, state = `it's; -- state\n${version}`): Write => ({
  version,
  statements: [`INSERT INTO channels (state) VALUES ('${state.replaceAll("'", "''")}');`, raise(version)],
});

/** Versions 1 to `newest`. */
export const toyWrites = (newest: number): Write[] => [
  FIRST,
  ...Array.from({ length: newest - 1 }, (_, n) => addsChannel(n + 2)),
];

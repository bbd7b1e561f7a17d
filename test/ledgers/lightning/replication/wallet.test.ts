import { expect, test } from '@jest/globals';
import { parseWallet } from '#ledgers/lightning/replication/wallet/address.ts';
import { judgeStandbys, type WalletServer } from '#ledgers/lightning/replication/wallet/copy.ts';
import { explainUnfitWallet, parseChannelStates } from '#ledgers/lightning/replication/wallet/witness.ts';

test.each([
  ['postgres://ln:a%40b@db:6000/ln', ['postgres://ln:a%40b@db:6000/ln']],
  ['postgres://ln@a:1,[::2]/x?target_session_attrs=read-write', ['postgres://ln@a:1/x', 'postgres://ln@[::2]:5432/x']],
  ['postgres://ln@/x?host=/run/pg&sslmode=disable', ['postgres://ln@%2Frun%2Fpg:5432/x?sslmode=disable']],
  [
    `postgres://host=a,b port=7 user=ln password='a \\'b'`,
    [`postgres://ln:a%20'b@a:7/ln`, `postgres://ln:a%20'b@b:7/ln`],
  ],
  ['postgres://ln@db/x?hostaddr=127.0.0.2&ssl=true', ['postgres://ln@127.0.0.2:5432/x?sslmode=require']],
  ['postgres://ln@db/x?hostaddr=127.0.0.2&sslmode=verify-full', ['postgres://ln@db:5432/x?sslmode=verify-full']],
  ['postgres://service=ln', []],
])('the wallet %s has an address for each host', (option, urls) => {
  expect(parseWallet(option, '/ln')).toEqual({ kind: 'postgres', urls });
});

test('a wallet’s address can turn synchronous commits off', () => {
  expect(parseWallet('postgres://ln@db/ln?options=-c%20synchronous_commit%3Dlocal', '/ln')).toMatchObject({
    commit: 'local',
  });
});

test.each(['ON', 'true', '1'])('a wallet’s address can turn synchronous commits on with %s', (value) => {
  expect(parseWallet(`postgres://user=ln options=--synchronous-commit=${value}`, '/ln')).toMatchObject({
    commit: 'on',
  });
});

test('the files of a SQLite wallet are found from the node’s folder', () => {
  expect(parseWallet('sqlite3://a:/mnt/b', '/ln')).toEqual({ kind: 'sqlite', main: '/ln/a', copy: '/mnt/b' });
  expect(parseWallet(undefined, '/ln')).toEqual({ kind: 'sqlite', main: '/ln/lightningd.sqlite3' });
});

const SERVER: WalletServer = {
  server: 'one',
  commit: 'on',
  names: 'b',
  standbys: [{ name: 'b', isSynchronous: true }],
  hidden: 0,
  isOnNodeMachine: true,
  localStandbys: 0,
};
const REMOTE = { isOnNodeMachine: false };

test.each<[string, Partial<WalletServer>, string, string?]>([
  ['a synchronous standby elsewhere', {}, 'elsewhere'],
  ['a standby on its own machine', { localStandbys: 1 }, 'missing'],
  ['local commits, although the standby is called synchronous', { commit: 'local' }, 'missing'],
  ['local commits and hidden standbys', { commit: 'local', standbys: [], hidden: 1 }, 'missing'],
  ['hidden standbys', { standbys: [], hidden: 1 }, 'unconfirmed'],
  ['a standby that is down', { standbys: [] }, 'unconfirmed', 'REPLICATION_UNSAFE'],
  ['a remote server whose standby may lag', { ...REMOTE, commit: 'off' }, 'unconfirmed', 'REPLICATION_UNSAFE'],
  ['a remote server that may replicate its disk', { ...REMOTE, names: '', standbys: [] }, 'unconfirmed'],
])('a wallet with %s is judged by what its commits wait for', (...[, changes, state, alarm]) => {
  const copy = judgeStandbys({ ...SERVER, ...changes });
  expect([copy.state, copy.alarm]).toEqual([state, alarm]);
});

test.each([
  ['1:57:57 2:1:1', undefined],
  ['1:58:57 3:9:9', undefined],
  ['1:57:56 2:1:1', 'is older than what a backup has seen: channel 1 is at commitments 57/56 instead of 57/57'],
  ['2:900:900', 'is older than what a backup has seen: channel 1 is missing'],
  ['', 'has no channel, although the node had some'],
])('a database with the channels "%s" is compared with each channel of the backup', (states, why) => {
  const witness = { nodeId: 'aa', hasChannels: true, channels: parseChannelStates('1:57:57 2:1:1') };
  expect(explainUnfitWallet({ kind: 'read', nodeId: 'aa', channels: parseChannelStates(states) }, witness)).toBe(why);
});

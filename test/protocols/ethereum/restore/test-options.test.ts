import { describe, expect, test } from '@jest/globals';
import type { Client } from '#protocols/ethereum/clients.ts';
import { selectTestedOptions } from '#protocols/ethereum/restore/test-options.ts';

function select(client: Client, commandLine: string, environment = {}, text?: string) {
  const config = text === undefined ? undefined : { name: 'node.toml', text, copy: 'copy.toml' };
  const given = { args: commandLine.split(' ').filter(Boolean), environment };
  const options = selectTestedOptions(client, given, { config, locate: (path) => `/test${path}` });
  return { ...options, args: options.args.join(' ') };
}

describe('arguments', () => {
  test.each<[Client, string]>([
    [
      'geth',
      '--cache=4096 --gcmode archive -state.scheme=hash --db.engine=pebble --history.state=0 --history.trienode -1',
    ],
    ['quorum', '--ptm.url http://127.0.0.1:9101 --immutabilitythreshold 100 --revertreason --networkid 10'],
    [
      'besu',
      '--data-storage-format FOREST --profile=ENTERPRISE --privacy-enabled --Xbonsai-full-flat-db-enabled=true -l DEBUG',
    ],
  ])('%s keeps options for storage, history and privacy as they are written', (client, args) => {
    expect(select(client, args)).toMatchObject({ args, unknown: [] });
  });

  test.each<[Client, string]>([
    ['geth', '--datadir.ancient=/live --datadir.ancient /live -datadir.ancient /live -datadir.ancient=../live'],
    ['geth', '--datadir /live --datadir.era /live --keystore /live --log.file live.log --pprof.cpuprofile /live'],
    [
      'geth',
      '--txpool.journal /live --blobpool.datadir /live --history.logs.export live --authrpc.jwtsecret /live --mine',
    ],
    ['quorum', '--raft --raftlogdir /live --cache.trie.journal live --ethash.dagdir /live --plugins file:///live'],
    ['besu', '--data-path /live --pid-path=/live --tx-pool-save-file=/live --rpc-http-api ETH NET --identity=private'],
  ])('%s loses the places and services of the live node without a notice: %s', (client, args) => {
    expect(select(client, args)).toMatchObject({ args: '', unknown: [] });
  });

  test('an unknown option is left out and named without its value', () => {
    expect(select('geth', 'stray --new secret --cache 1 -other=secret')).toMatchObject({
      args: '--cache 1',
      unknown: ['stray', '--new', '-other'],
    });
  });

  test('an option of a harmless family is unknown if it has a path', () => {
    expect(select('geth', '--history.export=/live --cache.file ..')).toMatchObject({
      args: '',
      unknown: ['--history.export', '--cache.file'],
    });
  });

  test('Besu gets no file with more arguments', () => {
    const { args, unknown } = select('besu', '--privacy-enabled @more --p2p-port 1 @others');
    expect(args).toBe('');
    expect(unknown).toEqual(expect.arrayContaining(['@more', '@others']));
  });

  test('a file that the client reads is the restored one', () => {
    expect(select('besu', '--privacy-public-key-file /key.pub').args).toBe('--privacy-public-key-file /test/key.pub');
  });
});

describe('environment variables', () => {
  test('are filtered like the options that they set', () => {
    const kept = { PATH: '/bin', PRIVATE_CONFIG: '/tm.ipc', GETH_STATE_SCHEME: 'hash' };
    const given = { ...kept, GETH_DATADIR_ANCIENT: '/live', GETH_CONFIG: '/live.toml', GETH_NEW: '1' };
    const { environment, unknown } = select('geth', '', given);
    expect({ environment, unknown }).toEqual({ environment: kept, unknown: ['GETH_NEW'] });
  });

  test('of images and of Kubernetes are not unknown', () => {
    const given = {
      BESU_PID_PATH: '/tmp/pid',
      BESU_NODE1_SERVICE_HOST: '10.0.0.1',
      BESU_PORT_8545_TCP_ADDR: '10.0.0.1',
    };
    const { environment, unknown } = select('besu', '', given);
    expect({ environment, unknown }).toEqual({ environment: {}, unknown: [] });
  });

  test('give Java its memory, and none of the live node’s log files', () => {
    const BESU_OPTS = '-Xmx4g "-Xlog:gc:file=/live/a b.log" -XX:HeapDumpPath=live -XX:+UseZGC -Dnew=secret';
    const { environment, unknown } = select('besu', '', { BESU_OPTS, LOG4J_CONFIGURATION_FILE: '/live/log.xml' });
    expect(environment).toEqual({ BESU_OPTS: '-Xmx4g -XX:+UseZGC' });
    expect(unknown).toEqual(['-Dnew in BESU_OPTS']);
  });
});

describe('a config file', () => {
  test('of geth is replaced by a copy with its harmless keys, however they are written', () => {
    const text = `Node = { DataDir = "/live", DBEngine = "pebble" }
[Eth]
'DatabaseFreezer' = '''/live'''
TrieTimeout = 3600000000000
TxPool.Journal = "/live"
New = "x"`;

    expect(select('geth', '--config node.toml --cache 1', {}, text)).toMatchObject({
      args: '--config=copy.toml --cache 1',
      configText: '[Node]\nDBEngine = "pebble"\n\n[Eth]\nTrieTimeout = 3600000000000\n',
      unknown: ['Eth.New in node.toml'],
    });
  });

  test('of Besu counts without its tables', () => {
    const text = `data-path="/live"
rpc-http-api=["ETH",
  "NET"]
[Storage]
data-storage-format="FOREST"
tx-pool-save-file="/live"
privacy-public-key-file="/key.pub"`;

    expect(select('besu', '', { BESU_CONFIG_FILE: 'node.toml' }, text)).toEqual({
      args: '--config-file=copy.toml',
      environment: {},
      configText: 'data-storage-format = "FOREST"\nprivacy-public-key-file = "/test/key.pub"\n',
      unknown: [],
    });
  });

  test('that is not TOML is left out as a whole', () => {
    expect(select('besu', '', {}, 'data-path=/live')).toMatchObject({ configText: '', unknown: [expect.any(String)] });
  });
});

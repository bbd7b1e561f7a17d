import { expect, test } from '@jest/globals';
import { CLIENT_COMMANDS } from '#protocols/ethereum/restore/client-commands.ts';

const { besu, geth } = CLIENT_COMMANDS;

test('a Besu beside the live node has none of its ports and not its key, and gets no option twice', () => {
  const given =
    '--config-file /etc/besu.toml --rpc-http-api NET ADMIN --metrics-port 9545 --rpc-http-port=8545 --node-private-key-file=/key';
  const paths = { binary: 'besu', datadir: 'data', genesis: 'g', args: besu.isolateArgs(given.split(' '), 'work') };
  const serve = besu.serve(paths, { host: '127.0.0.1', rpc: 1, spare: 2, config: '', work: 'work', mode: 'query' });
  for (const argv of [serve, besu.importFile(paths, 'blocks')]) {
    expect(argv.join(' ')).toMatch(
      /^besu --config-file \/etc\/besu\.toml --p2p-enabled=false .*--metrics-enabled=false/,
    );
    expect(argv.join(' ')).not.toMatch(/ADMIN|9545|8545|=\/key/);
    expect(new Set(argv.map((arg) => arg.replace(/=.*/, ''))).size).toBe(argv.length);
  }
});

test('Besu gets a value with every option, because a bare switch turns off what its config file turns on', () => {
  const paths = { binary: 'besu', datadir: 'data', genesis: 'g', args: besu.isolateArgs([], 'work') };
  const serve = besu.serve(paths, { host: '127.0.0.1', rpc: 1, spare: 2, config: '', work: 'work', mode: 'query' });
  expect(serve).toContain('--rpc-http-enabled=true');
  expect([...serve, ...besu.importFile(paths, 'blocks')].filter((arg) => /^--[^=]+$/.test(arg))).toEqual([]);
});

test('a geth beside the live node keeps only the options that open no port', () => {
  const given = '--ws --ws.port 8546 --cache 128 --port=30303 --metrics --state.scheme path';
  expect(geth.isolateArgs(given.split(' '), 'work').join(' ')).toBe('--cache 128 --state.scheme path');
});

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type IncomingMessage, request } from 'node:http';
import { isDeepStrictEqual } from 'node:util';
import { expect, test } from '@jest/globals';
import { describeWithRecordings, getRecordingPath } from '../../support/chain/recordings.ts';
import { readKey } from './codec.ts';
import { type Chain, type MockMultiChainNode, type NodeOptions, startNode } from './node.ts';

interface Recording {
  readonly name: string;
  readonly request?: { readonly line: string; readonly headers: readonly [string, string][]; readonly body: string };
  readonly response?: { readonly status: number; readonly body?: string };
}

interface Listed {
  readonly address: string;
  readonly hex?: string;
  readonly sigsrequired?: number;
  readonly account?: string;
  readonly startblock?: number;
}

const read = (file: string): Recording[] =>
  JSON.parse(readFileSync(getRecordingPath(`multichain/rpc/${file}.json`), 'utf8')) as Recording[];
const getRecording = (recordings: readonly Recording[], name: string): Recording => {
  const found = recordings.find((each) => each.name === name);
  if (found === undefined) throw new Error(`no recording ${name}`);
  return found;
};
const parseResult = <T>({ response }: Recording): T => (JSON.parse(response?.body ?? '') as { result: T }).result;
const extractPassword = ({ request: asked }: Recording): string => {
  const [, value = ''] = asked?.headers.find(([name]) => name === 'Authorization') ?? [];
  return Buffer.from(value.slice('Basic '.length), 'base64').toString().split(':')[1] ?? '';
};

const readDerivedKeys = () =>
  JSON.parse(readFileSync(getRecordingPath('multichain/derivation.json'), 'utf8')) as {
    keys: { wif: string; address: string }[];
  };

/** The recorded network as it was before `reads`. */
function buildRecordedChain(reads: readonly Recording[], height: number): Chain {
  const balances = parseResult<Record<string, object[]>>(getRecording(reads, 'getmultibalances.star'));
  return {
    height,
    parameters: parseResult(getRecording(reads, 'getblockchainparams')),
    balances: new Map(Object.entries(balances).map(([address, balance]) => [address, { block: 30, balance }])),
    permissions: parseResult(getRecording(reads, 'listpermissions')),
    streams: parseResult(getRecording(reads, 'liststreams')),
    assets: parseResult(getRecording(reads, 'listassets')),
  };
}

/** The wallet that a node listed. */
function fill(node: MockMultiChainNode, chain: Chain, listed: readonly Listed[]): void {
  const texts = new Map(readDerivedKeys().keys.map(({ address, wif }) => [address, wif]));
  for (const { address, hex, sigsrequired = 0, account, startblock } of listed) {
    const key = readKey(texts.get(address) ?? '', chain.parameters);
    const publicKeys = (hex ?? '').slice(2, -4).match(/(?<=^21|(?<=^(?:21.{66})+)21).{66}/g) ?? [];
    node.put({
      address,
      ...(key && { key }),
      ...(hex !== undefined && { script: { hex, signatures: sigsrequired, publicKeys } }),
      ...(account !== undefined && { label: account }),
      ...(startblock !== undefined && { startblock }),
    });
  }
}

/** Sends what was sent to the real node. */
async function replayRequest(port: number, { request: asked }: Recording): Promise<{ status: number; body: string }> {
  const { line = '', headers = [], body = '' } = asked ?? {};
  const [method, path] = line.split(' ');
  const sent = request({
    port,
    host: '127.0.0.1',
    method,
    path,
    headers: Object.fromEntries(headers.filter(([name]) => name !== 'Host')),
  });
  sent.end(body);
  const [answer] = (await once(sent, 'response')) as [IncomingMessage];
  return { status: answer.statusCode ?? 0, body: Buffer.concat(await Array.fromAsync(answer)).toString() };
}

const tryParseJson = (text: string): unknown => {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return text;
  }
};

async function expectSame(node: MockMultiChainNode, recordings: readonly Recording[]): Promise<void> {
  const differing: object[] = [];
  for (const recording of recordings) {
    const { status, body = '' } = recording.response ?? {};
    const answer = await replayRequest(Number(new URL(node.origin).port), recording);
    const isSame = answer.status === status && isDeepStrictEqual(tryParseJson(answer.body), tryParseJson(body));
    // Whole answers would fill pages.
    if (!isSame) differing.push({ ...answer, name: recording.name, body: describeFirstDifference(answer.body, body) });
  }
  expect(differing).toEqual([]);
}

function describeFirstDifference(one: string, other: string): string {
  const at = [...one].findIndex((character, n) => character !== other[n]);
  return `${one.slice(Math.max(0, at - 80), at + 80)} ≠ ${other.slice(Math.max(0, at - 80), at + 80)}`;
}

/** Recordings to skip: help texts, and call forms that Ledgerhold never uses. */
const LEFT_OUT =
  /^(?:proto\.too_many_params|.*\.noparams|getmultibalances$|validateaddress\.privkey|listpermissions\.a|.*peer_of_source|importwallet\.|.*redeemscript|.*after_hex|.*liststreamitems|.*getpeerinfo)/;

describeWithRecordings('the fake answers like the recordings of a real MultiChain node', () => {
  const start = async (options: Partial<NodeOptions> & { chain: Chain }, like: Recording) =>
    await startNode({ password: extractPassword(like), ...options });

  test('the fake MultiChain node answers valid and invalid RPC calls like a real one', async () => {
    const reads = read('02-read');
    const chain = buildRecordedChain(reads, 59);
    const protocol = read('03-protocol').filter(({ name }) => !LEFT_OUT.test(name));
    const fixed = { getinfo: parseResult(getRecording(reads, 'getinfo')) };
    await using node = await start({ chain, fixed }, getRecording(reads, 'getinfo'));
    fill(node, chain, parseResult(getRecording(reads, 'getaddresses.true')));
    await expectSame(node, protocol);
    expect(protocol.length).toBeGreaterThan(25);
  });

  test('the fake MultiChain node answers wallet queries like a real one', async () => {
    const reads = read('02-read');
    const chain = buildRecordedChain(reads, 59);
    await using node = await start({ chain }, getRecording(reads, 'getinfo'));
    fill(node, chain, parseResult(getRecording(reads, 'getaddresses.true')));
    const asked =
      /^(?:getaddresses|listaddresses|validateaddress|dumpprivkey|listpermissions|getmultibalances|getaddressbalances|getblockcount)/;
    const wallet = reads.filter(({ name }) => asked.test(name) && !LEFT_OUT.test(name));
    await expectSame(node, wallet);
    expect(wallet.length).toBeGreaterThan(25);
  });

  test('the fake MultiChain node answers successful, refused and partial key imports like a real one', async () => {
    const reads = read('02-read');
    const chain = buildRecordedChain(reads, 60);
    const imports = read('07-import').filter(({ name }) => !LEFT_OUT.test(name) && !name.startsWith('getaddresses'));
    await using node = await start({ chain }, getRecording(reads, 'getinfo'));
    fill(node, chain, parseResult(getRecording(reads, 'getaddresses.true')));
    await expectSame(node, imports);
    expect(imports.length).toBeGreaterThan(20);
  });

  test('the fake MultiChain node answers like a real one that was restored from its private key alone', async () => {
    const chain = buildRecordedChain(read('02-read'), 99);
    const restore = read('14-keyonly-initprivkey').filter(({ name }) => !LEFT_OUT.test(name));
    const fixed = { getinfo: parseResult(getRecording(restore, 'initprivkey.getinfo')) };
    await using node = await start({ chain, fixed }, getRecording(restore, 'initprivkey.getinfo'));
    fill(node, chain, parseResult(getRecording(restore, 'initprivkey.getaddresses')));
    await expectSame(node, restore);
    expect(restore.length).toBeGreaterThan(10);
  });
});

import { appendFileSync, existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';

/**
 * A fake geth that validates nothing. `init` stores the genesis, `import` appends the file to `chain.rlp`, `version`
 * prints TOY_VERSION, and any other command serves TOY_HEAD as the newest block until it is stopped. Like every client,
 * it creates a node key. TOY_REFUSES: an import that contains these hexadecimal bytes fails as in geth. TOY_STATELESS:
 * the node has no state. TOY_HANGS: an import never ends. The file TOY_LOG gets each subcommand, and TOY_COMMANDS its
 * arguments. As GoQuorum, `admin_importChain` appends too, but refuses the bytes in TOY_REFUSES_ONCE the first time,
 * and `eth_getQuorumPayload` returns TOY_PAYLOAD, or fails with TOY_PAYLOAD_ERROR.
 * With TOY_USES_PATHS, an import also writes where its arguments, variables and config file lead, like geth.
 * The file TOY_MOVED is moved into `geth` during an import.
 * If `chain.rlp` ends before TOY_HEAD, its last block is the newest. TOY_CRASHES: an import ends before these bytes.
 */
const args = process.argv.slice(2);
const getFlagValue = (flag: string): string => args[args.indexOf(flag) + 1] ?? '';
const datadir = getFlagValue('--datadir');
const { TOY_HEAD = '{}', TOY_REFUSES, TOY_STATELESS, TOY_HANGS, TOY_LOG, TOY_COMMANDS, TOY_PAYLOAD } = process.env;
if (args[0] === 'version') {
  const version = process.env['TOY_VERSION'] ?? process.env['TOY_CLIENT']?.split('/v')[1] ?? '1.13.15';
  process.stdout.write(`Geth\nVersion: ${version}-stable\n`);
  process.exit(0);
}
if (args.includes('--help')) process.exit(0);
const subcommand = ['init', 'import'].find((each) => args.includes(each)) ?? 'serve';
if (TOY_LOG !== undefined) appendFileSync(TOY_LOG, `${subcommand}\n`);
if (TOY_COMMANDS !== undefined) appendFileSync(TOY_COMMANDS, `${args.join(' ')}\n`);

if (subcommand === 'init') {
  mkdirSync(join(datadir, 'geth'), { recursive: true });
  const nodeKey = join(datadir, 'geth', 'nodekey');
  if (!existsSync(nodeKey)) writeFileSync(nodeKey, 'made by the client');
  writeFileSync(join(datadir, 'genesis.json'), readFileSync(getFlagValue('init')));
} else if (subcommand === 'import' && TOY_HANGS !== undefined) {
  setInterval(() => {}, 1000);
} else if (subcommand === 'import') {
  const moved = process.env['TOY_MOVED'];
  if (moved !== undefined) renameSync(moved, join(datadir, 'geth', basename(moved)));
  const bytes = readFileSync(getFlagValue('import'));
  if (TOY_REFUSES !== undefined && bytes.includes(TOY_REFUSES, 0, 'hex')) {
    process.stderr.write('INFO reading\nERROR Import error err="invalid block 3: unknown ancestor"\n');
    process.exitCode = process.env['GETH_NOCOMPACTION'] === undefined ? 1 : 0;
  } else if (process.env['TOY_CRASHES'] !== undefined) {
    appendFileSync(join(datadir, 'chain.rlp'), bytes.subarray(0, bytes.indexOf(process.env['TOY_CRASHES'], 0, 'hex')));
    process.stderr.write('Fatal: out of memory\n');
    process.exitCode = 1;
  } else appendFileSync(join(datadir, 'chain.rlp'), bytes);
  if (process.env['TOY_USES_PATHS'] !== undefined && process.exitCode === undefined) writeToNamedPaths(bytes);
} else {
  const newest = await readNewestBlock(JSON.parse(TOY_HEAD));
  const results = new Map<unknown, unknown>([
    ['web3_clientVersion', process.env['TOY_CLIENT'] ?? 'Toy/v1'],
    ['eth_getBlockByNumber', newest],
  ]);
  if (TOY_STATELESS === undefined) results.set('eth_getBalance', '0x0');
  if (TOY_PAYLOAD !== undefined) results.set('eth_getQuorumPayload', TOY_PAYLOAD);
  let refusesOnce = process.env['TOY_REFUSES_ONCE'];
  const importChain = (file: string): object => {
    const bytes = readFileSync(file);
    const has = (digits: string | undefined) => digits !== undefined && bytes.includes(digits, 0, 'hex');
    const isRefused = has(TOY_REFUSES) || has(refusesOnce);
    if (has(refusesOnce)) refusesOnce = undefined;
    if (isRefused) return { error: { code: -32000, message: 'batch 0: failed to insert: unauthorized' } };
    appendFileSync(join(datadir, 'chain.rlp'), bytes);
    return { result: true };
  };
  // An import would also load Node's `fetch`, which doubles the time of each start.
  const server = process.getBuiltinModule('node:http').createServer((request, response) => {
    request.setEncoding('utf8').on('data', (text: string) => {
      const { id, method, params } = JSON.parse(text);
      const noTessera = process.env['TOY_PAYLOAD_ERROR'] ?? 'PrivateTransactionManager is not enabled';
      const missing = {
        error: { code: -32000, message: method === 'eth_getQuorumPayload' ? noTessera : 'missing trie node' },
      };
      const known = results.has(method) ? { result: results.get(method) } : missing;
      const answer = method === 'admin_importChain' ? importChain(params[0]) : known;
      response.end(JSON.stringify({ jsonrpc: '2.0', id, ...answer }));
    });
  });
  server.listen(Number(getFlagValue('--http.port')), '127.0.0.1');
  process.on('SIGTERM', () => process.exit(0));
}

async function readNewestBlock(given: { readonly number?: string }): Promise<object> {
  const file = join(datadir, 'chain.rlp');
  if (!existsSync(file)) return { number: '0x0' };
  const { RLP } = await import('@ethereumjs/rlp');
  let header: Uint8Array[] = [];
  for (let rest: Uint8Array = readFileSync(file); rest.length > 0;) {
    const { data, remainder } = RLP.decode(rest, true);
    header = data[0] as Uint8Array[];
    rest = remainder;
  }
  const toHex = (field: number) => Buffer.from(header[field] ?? []).toString('hex');
  const number = `0x0${toHex(8)}`;
  if (Number(number) >= Number(given.number)) return given;
  const { keccak } = await import('hash-wasm');
  return { number, hash: `0x${await keccak(RLP.encode(header), 256)}`, stateRoot: `0x${toHex(3)}` };
}

/** Old blocks go into the ancient folder, and a line into each file whose name ends with `.log`. */
function writeToNamedPaths(blocks: Buffer): void {
  const commandLine = args.join(' ');
  const file = /-config[= ](\S+)/.exec(commandLine)?.[1] ?? process.env['GETH_CONFIG'];
  const config = file === undefined ? '' : readFileSync(file, 'utf8');

  const ancient =
    /-datadir\.ancient[= ](\S+)/.exec(commandLine)?.[1] ??
    process.env['GETH_DATADIR_ANCIENT'] ??
    /DatabaseFreezer = "(.+)"/.exec(config)?.[1] ??
    join(datadir, 'geth/chaindata/ancient');
  for (const folder of [join(datadir, 'geth/chaindata'), ancient]) mkdirSync(folder, { recursive: true });
  appendFileSync(join(ancient, 'blocks'), blocks);

  const variables = Object.entries(process.env).flatMap(([name, value]) => (name.startsWith('GETH_') ? [value] : []));
  for (const [log] of [commandLine, config, ...variables].join(' ').matchAll(/\/[^\s"]+\.log\b/g))
    appendFileSync(log, 'imported\n');
}

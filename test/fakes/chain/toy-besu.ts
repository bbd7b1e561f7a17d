import { appendFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * A fake Besu that refuses the blocks which its genesis lists in `config.refuses`. The first argument is a JSON file
 * with the chain's headers, and each import is logged beside it. The campaign's member rounds confirm on real clients
 * that the blocks before a refused one stay in the database. If a file `HEADERS.crash` names a block, the import runs
 * out of memory after that block, once. With `HEADERS.kill`, it is killed there instead, and prints nothing.
 */
const [headersFile = '', ...args] = process.argv.slice(2);
const getOption = (name: string): string => args.findLast((each) => each.startsWith(`--${name}=`))?.split('=')[1] ?? '';
const VERSION = 'besu/v26.8.0/toy';

if (args.includes('--version')) {
  process.stdout.write(`${VERSION}\n`);
  process.exit(0);
}

const database = join(getOption('data-path'), 'database');
const headFile = join(database, 'head');
mkdirSync(database, { recursive: true });
const readHead = (): number => (existsSync(headFile) ? Number(readFileSync(headFile, 'utf8')) : 0);

if (args.includes('import')) await importBlocks();
else serveHead();

async function importBlocks(): Promise<void> {
  const { RLP } = await import('@ethereumjs/rlp');
  const { refuses = [] } = JSON.parse(readFileSync(getOption('genesis-file'), 'utf8')).config;
  appendFileSync(`${headersFile}.log`, `after ${readHead()}, refusing ${refuses}\n`);

  for (let rest: Uint8Array = readFileSync(getOption('from')); rest.length > 0;) {
    const { data, remainder } = RLP.decode(rest, true);
    const number = Number(`0x0${Buffer.from((data[0] as Uint8Array[])[8] ?? []).toString('hex')}`);
    rest = remainder;

    if (refuses.includes(number) || number > readHead() + 1) {
      process.stderr.write(`Invalid block at block number ${number}.\n`);
      process.exit(1);
    }
    writeFileSync(headFile, String(number));
    crashIfDue(number);
  }
}

function takeFault(name: 'crash' | 'kill', number: number): boolean {
  const file = `${headersFile}.${name}`;
  const isDue = existsSync(file) && Number(readFileSync(file, 'utf8')) === number;
  if (isDue) rmSync(file);
  return isDue;
}

function crashIfDue(number: number): void {
  if (takeFault('kill', number)) process.kill(process.pid, 'SIGKILL');
  if (!takeFault('crash', number)) return;

  process.stderr.write('java.lang.OutOfMemoryError\n');
  process.exit(1);
}

function serveHead(): void {
  const results: Record<string, unknown> = {
    web3_clientVersion: VERSION,
    eth_getBlockByNumber: JSON.parse(readFileSync(headersFile, 'utf8'))[readHead()],
    eth_getBalance: '0x0',
  };
  const server = process.getBuiltinModule('node:http').createServer((request, response) => {
    request.setEncoding('utf8').on('data', (text: string) => {
      const { id, method } = JSON.parse(text);
      response.end(JSON.stringify({ jsonrpc: '2.0', id, result: results[method] }));
    });
  });
  server.listen(Number(getOption('rpc-http-port')), '127.0.0.1');
  process.on('SIGTERM', () => process.exit(0));
}

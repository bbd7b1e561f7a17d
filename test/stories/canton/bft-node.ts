// The stand-in as a restore test's `--start` runs it: `node bft-node.ts PORT [idle]`. It is healthy in any case.
import { createServer } from 'node:http';
import { startBftStandIn } from '../../support/sets/bft-stand-in.ts';

const [port, mode] = process.argv.slice(2);
const node = await startBftStandIn((database) => process.env[`DRILL_${database.toUpperCase()}_URL`] ?? '');
const server = createServer((_, response) => response.end()).listen(Number(port), '127.0.0.1');

if (mode === 'idle') server.once('request', () => setTimeout(() => process.exit(1), 5000));
else await node.whileOrdering(new Promise(() => {}));

/**
 * What a restore test starts in place of Canton: `node recorded-node.ts PORT`. As recorded, the participant
 * answers with 200 at once, and connects only if its sequencer accepts the server and all pools get their connections.
 */

import { createServer } from 'node:http';
import pg from 'pg';
import { readFixture } from '../../support/fixtures.ts';

/** What a participant, a mediator and a sequencer with small pools held. */
const CONNECTIONS = 61;

const [port] = process.argv.slice(2);
const read = (name: string) => readFixture(`canton/${name}`).toString();

let health = read('health-participant-that-never-started-200.txt');
createServer((_, response) => response.end(health)).listen(Number(port), '127.0.0.1');

const connectionString = process.env['DRILL_SEQUENCER_URL'];
if (connectionString !== undefined) {
  const clients = Array.from({ length: CONNECTIONS }, () => new pg.Client({ connectionString }));
  for (const client of clients) await client.connect();
  const setting = await clients[0]?.query<{ synchronous_commit: string }>('SHOW synchronous_commit');
  if (!['on', 'remote_write'].includes(setting?.rows[0]?.synchronous_commit ?? '')) {
    process.stderr.write(read('log-sequencer-in-drill.txt'));
    process.exit(117);
  }
  // The recording begins with the response's headers.
  health = read('health-participant.txt').replace(/^.*?\r?\n\r?\n/s, '');
}

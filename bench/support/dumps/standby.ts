import { rmSync } from 'node:fs';
import pg from 'pg';
import { startStandby } from '#test/support/postgres/standby.ts';
import { measureCommand } from '../measure-command.ts';
import { computeMedian } from '../rounds.ts';
import { type Costs, compareVariants, measureCosts } from './costs.ts';
import type { LargeParticipant } from './participant.ts';
import { computeP99, timeWritesDuring } from './writes.ts';

const WRITE_SQL = "INSERT INTO writes (body) VALUES (repeat('x', 1000))";

/**
 * Prints the costs of a backup from the primary and from its standby. `server CPU` is the primary's in both. The latency of
 * its writes is measured in further backups, because those writes cost CPU time too.
 */
export async function compareWithStandby(participant: LargeParticipant): Promise<void> {
  const { server } = participant;
  const standby = await startStandby(server, 'bench', { shared_buffers: '256MB', hot_standby_feedback: 'on' });
  await using _ = { [Symbol.asyncDispose]: standby.stop };

  const postgres = { url: { file: './url.txt' } };
  const dumpFrom = { url: `postgres://postgres@127.0.0.1:${standby.port}/participant`, required: true };
  const sources = { primary: { postgres }, standby: { postgres, dumpFrom } };

  const backUp = async (source: keyof typeof sources): Promise<Costs> => {
    const cwd = await participant.createSite({ node: { components: { participant: sources[source] } } });
    const env = { XDG_CACHE_HOME: participant.folder };
    const costs = await measureCosts(server, () => measureCommand(cwd, ['backup'], { env }));

    rmSync(cwd, { recursive: true });
    return costs;
  };

  await compareVariants({ 'from primary': () => backUp('primary'), 'from standby': () => backUp('standby') }, [
    ['from standby', 'from primary'],
  ]);

  const client = new pg.Client({ connectionString: server.url('postgres') });
  await client.connect();
  await using _client = { [Symbol.asyncDispose]: () => client.end() };
  await client.query('CREATE TABLE writes (id bigserial PRIMARY KEY, body text)');

  for (const source of ['primary', 'standby'] as const) {
    const times = await timeWritesDuring(client, WRITE_SQL, backUp(source));
    const figures = `median ${computeMedian(times).toFixed(2)} ms, 99th percentile ${computeP99(times).toFixed(2)} ms`;
    console.error(`the primary's writes during a dump from the ${source}: ${figures}`);
  }
}

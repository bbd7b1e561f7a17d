import { connectPostgres } from './demo-network.ts';

/** When the databases of `canton/a-*.dump` were dumped. */
const RECORDED_AT = Date.parse('2026-11-21T07:25:52Z');

/** Moves the positions of these restored databases to the present, so that they do not count as standing still. */
export async function advanceRecordedNetwork(urls: readonly string[]): Promise<void> {
  const shift = BigInt(Date.now() - RECORDED_AT) * 1000n;
  for (const url of urls) {
    const client = await connectPostgres(url);
    try {
      await client.query(`UPDATE common_sequenced_events SET ts = ts + ${shift};
        UPDATE seq_block_height SET latest_event_ts = latest_event_ts + ${shift};
        UPDATE sequencer_watermarks SET watermark_ts = watermark_ts + ${shift}`);
    } finally {
      await client.end();
    }
  }
}

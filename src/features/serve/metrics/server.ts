import { Hono } from 'hono';
import { prometheusContentType } from 'prom-client';
import type { BaseContext } from '../../shared/context.ts';
import { type ListenAddress, type Listener, startListener } from '../listener.ts';
import type { ServeMetrics } from './metrics.ts';

/** Serves `/metrics` and `/healthz`. */
export function startMetricsServer(
  ctx: Pick<BaseContext, 'report'>,
  address: ListenAddress,
  metrics: Pick<ServeMetrics, 'render'>,
  retrySeconds?: number,
): Promise<Listener> {
  const app = new Hono()
    .get('/metrics', async (c) => c.body(await metrics.render(), 200, { 'content-type': prometheusContentType }))
    // Only that the process answers. A restart would cure no failing backup, and would abort the running ones.
    .get('/healthz', (c) => c.text('ok\n'));
  const describe = (origin: string) => `metrics are at ${origin}/metrics`;
  const wording = { subject: '/metrics and /healthz', option: '--listen', describe };
  return startListener(ctx, app.fetch, address, wording, retrySeconds);
}

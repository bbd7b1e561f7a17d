import type { DrillJanitor } from '#core/drills/ports.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import type { drillClean } from './contract.ts';

/** RDS needs some minutes to delete an instance. */
const POLL_SECONDS = 30;

export async function run(
  { node }: InputOf<typeof drillClean>,
  { janitor }: { readonly janitor: DrillJanitor },
): Promise<OutputOf<typeof drillClean>> {
  const left = await janitor.sweep(node);
  return { done: left.length === 0, waitSeconds: POLL_SECONDS, left: left.slice(0, 100) };
}

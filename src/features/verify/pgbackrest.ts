import { LedgerholdError } from '../../core/errors.ts';
import { createViolation, type Finding } from '../../core/proof.ts';
import type { Manifest } from '../../core/sets/manifest.ts';
import { findPgBackRestReference, formatPgBackRestId } from '../../core/sets/pgbackrest.ts';
import { wasLocationListed } from '../../core/sets/volumes.ts';
import { memoize } from '../../io/async/memoize.ts';
import type { VaultContext } from '../shared/context.ts';
import { openRepositoryJanitors } from '../shared/pgbackrest.ts';

/** Creates a function that checks that pgBackRest still has a set's backups, and all that they depend on. */
export function createPgBackRestVerifier(ctx: VaultContext): (set: Manifest) => Promise<Finding[]> {
  const list = memoize(async (key: string) => {
    const [network, node = ''] = key.split('/');
    const config = ctx.findConfig()?.config;
    const janitors =
      config === undefined || config.network !== network ? [] : openRepositoryJanitors(ctx, config, node);
    return Promise.allSettled(janitors.map((each) => each.list(node)));
  });
  const verify = async (set: Manifest, component: string, id: string): Promise<Finding[]> => {
    const results = await list(`${set.network}/${set.node}`);
    const failure: unknown = results.find((each) => each.status === 'rejected')?.reason;
    if (failure instanceof Error && !(failure instanceof LedgerholdError)) throw failure;
    const listings = results.flatMap((each) => (each.status === 'fulfilled' ? each.value : []));
    const found = listings.flatMap(({ snapshots }) => snapshots).find((each) => each.id === id);
    if (found?.isReady === true) return [];
    if (found !== undefined || listings.some((each) => wasLocationListed(each, id))) {
      const text = `${id}, the backup of ${component}, or one that it depends on, has expired or vanished`;
      return [createViolation('SNAPSHOT_MISSING', id, text)];
    }
    const text = `cannot check whether ${id} still exists: ${failure instanceof Error ? failure.message : 'no config names its repository'}`;
    return [{ level: 'unknown', code: 'SNAPSHOT_UNSEEN', about: id, text }];
  };
  return async (set) => {
    const findings: Finding[] = [];
    for (const { component } of set.components) {
      const reference = findPgBackRestReference(set, component);
      if (reference !== undefined) findings.push(...(await verify(set, component, formatPgBackRestId(reference))));
    }
    return findings;
  };
}

import { matchesGlob } from 'node:path';

/** A chain is a storage model of the engine, so the engine may import Ethereum's formats. */
const LEDGER_PROTOCOLS = 'src/protocols/{canton,lightning,multichain}/**';

const PRODUCT = '{bin,lambdas,lib,src}/**';

/** The ledgers' own folders, and the generated tables. */
const OUTSIDE_ENGINE = [
  'src/{cli/ledgers,ledgers}/**',
  'src/protocols/{_template,canton,ethereum,lightning,multichain,lists}/**',
  'src/protocols/ledgers.ts',
];

/**
 * The files of the engine that import one ledger's protocol, because a hook would have only that one use. At most 19:
 * prefer a hook in `src/protocols/contracts` or in a subject's `ledger.ts` to another line here.
 */
export const ENGINE_FILES_WITH_PROTOCOLS: readonly string[] = [
  'lambdas/probe/run.ts',
  'lambdas/start-capture/inspect.ts',
  'lambdas/start-capture/sources.ts',
  'src/cli/render/restore/check.ts',
  'src/cli/render/restore/failover.ts',
  'src/config/order.ts',
  'src/config/sections/standbys.ts',
  'src/features/backup/import/dump-files.ts',
  'src/features/restore/survey/inventories.ts',
  'src/features/shared/advice/splice-page.ts',
  'src/features/status/network/node-status.ts',
  'src/protocols/readers/database-reader.ts',
  'src/protocols/readers/server-databases.ts',
  'src/vault/checks/restart.ts',
  'src/vault/checks/schema.ts',
  'src/vault/checks/sequencers.ts',
  'src/vault/checks/stored-parts.ts',
  'src/vault/sets/catalogue.ts',
  'src/vault/sets/not-started.ts',
];

/** Explains why a file may not import a ledger's protocol. Returns undefined if it may, or imports something else. */
export function checkProtocolImport(file: string, target: string): string | undefined {
  if (!matchesGlob(target, LEDGER_PROTOCOLS) || !matchesGlob(file, PRODUCT)) return undefined;
  if (ENGINE_FILES_WITH_PROTOCOLS.includes(file) || OUTSIDE_ENGINE.some((glob) => matchesGlob(file, glob)))
    return undefined;

  return `The engine knows no ledger. Reach ${target} through a hook, or move this code into src/ledgers.`;
}

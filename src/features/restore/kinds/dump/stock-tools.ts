import { LedgerholdError } from '../../../../core/errors.ts';
import { quoteShellArg } from '../../../../core/shell-quote.ts';
import type { SetJob } from '../../contracts/set-job.ts';
import { formatExtractComponentCommand } from '../../shared/commands.ts';

/** The errors by which our loader gives up on a whole dump, and which `pg_restore` may get past. */
const LOADER_REFUSALS = [
  'ObjectRefused',
  'NotReadyToRestore',
  'UnsupportedDump',
  'PostgresToolFailed',
  'DatabaseNotReadable',
];

/** Adds to a refusal's remedy the commands that restore the plan's dumps with PostgreSQL's own programs. */
export function addStockToolsRemedy(error: unknown, { ctx, plan, request, options }: SetJob): unknown {
  if (!(error instanceof LedgerholdError) || !LOADER_REFUSALS.includes(error.name)) return error;
  const commands = plan.components.flatMap(({ component, artifact, target }) => {
    if (target.kind !== 'database') return [];
    const file = `${component}.dump`;
    const name = quoteShellArg(target.database);
    const { identity } = request;
    return [
      formatExtractComponentCommand(ctx, {
        vault: options.vault,
        set: plan.set,
        component,
        file,
        encodings: artifact.encodings,
        identity,
      }),
      // `createdb` fails if the name is taken, where `pg_restore` would go on and write into that database.
      `createdb ${name} && dropdb ${name} && pg_restore --create --dbname=postgres ${file}`,
    ];
  });
  const byHand = `Or rename the old databases, and restore by hand as a superuser: ${commands.map((each) => `\`${each}\``).join(', then ')}`;
  const caution =
    'createdb only checks that the name is free. pg_restore skips what the server refuses, even a table’s rows, so read its errors before you start the node';
  return Object.assign(error, { remedy: `${error.remedy} ${byHand}. ${caution}.` });
}

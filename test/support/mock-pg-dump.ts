import { chmod, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

/**
 * Creates a folder for a config's `tools` whose `pg_dump` runs `script`. In it, `$REAL` is the real program. `pg_dump
 * --version` still calls the real one.
 */
export async function installMockPgDump(folder: string, realTools: string, script: string): Promise<string> {
  await mkdir(folder, { recursive: true });
  const text = `#!/bin/sh\nREAL='${realTools}/pg_dump'\ncase "$*" in *--version*) exec "$REAL" "$@" ;; esac\n${script}\n`;
  await writeFile(join(folder, 'pg_dump'), text);
  await chmod(join(folder, 'pg_dump'), 0o755);
  return folder;
}

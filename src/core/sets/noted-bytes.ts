import * as z from 'zod';
import { tryParseJson } from '../parsing/json.ts';
import { PGBACKREST_FACT } from './pgbackrest.ts';
import type { EndReceipt } from './receipts.ts';

const ServerBackup = z.object({ stanza: z.string(), bytes: z.number() });

/** The size on disk of what these receipts have captured; 0 if none says. A backup of a whole server counts once. */
export function sumNotedBytes(receipts: readonly Pick<EndReceipt, 'notes'>[]): number {
  const sizes = receipts.map(({ notes }, index) => {
    const server = ServerBackup.safeParse(tryParseJson(notes[PGBACKREST_FACT] ?? '')).data;
    return [server?.stanza ?? index, server?.bytes ?? Number(notes['bytes'] ?? 0)] as const;
  });
  return [...new Map(sizes).values()].reduce((sum, bytes) => sum + bytes, 0);
}

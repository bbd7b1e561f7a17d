import type { BackupLedger } from '#features/backup/ledger.ts';
import { readReplicaForBackup } from '../replication/use-cases/replica-copy.ts';
import { readStandbyCopy, readWitnessNotes } from '../replication/wallet/copy.ts';

export const lightningBackup: BackupLedger = {
  extendFetchPorts: (ports) => ({
    ...ports,
    readReplica: async (folder) => readReplicaForBackup(folder, ports.now(), await ports.readPreviousFacts?.()),
    readWallet: async (folder) => ({
      copy: await readStandbyCopy(folder, ports.environment, ports.signal),
      notes: await readWitnessNotes(folder, ports.environment, ports.signal),
    }),
  }),
};

import { randomUUID } from 'node:crypto';
import { CreateDBInstanceCommand, type RDSClient } from '@aws-sdk/client-rds';

/** Creates an instance. In an emulator it is only a record, without a server. */
export const createDatabase = (rds: RDSClient, DBInstanceIdentifier: string) =>
  rds.send(
    new CreateDBInstanceCommand({
      DBInstanceIdentifier,
      DBInstanceClass: 'db.t4g.micro',
      AllocatedStorage: 20,
      StorageEncrypted: true,
      Engine: 'postgres',
      MasterUsername: 'canton',
      MasterUserPassword: randomUUID(),
    }),
  );

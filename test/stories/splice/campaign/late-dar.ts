import { join } from 'node:path';
import { expect } from '@jest/globals';
import type { WorkflowReport } from '#core/restore/workflow.ts';
import { ADMIN_USER, OPERATOR_USER } from './config.ts';
import { scaleAsPrinted } from './ecs.ts';
import type { RdsSite } from './rds-site.ts';

// Splitwell is an example app in Splice's release. A validator does not upload it by itself.

const formatDar = (site: RdsSite): string => JSON.stringify(join(site.console.dars, 'splitwell-current.dar'));

function formatOperator({ users }: RdsSite): string {
  const party = users.find(({ name }) => name === OPERATOR_USER)?.party;
  return `val operator = PartyId.tryFromProtoPrimitive("${party}")`;
}

/** Uploads and vets the DAR, and creates a contract of it. */
export async function addDar(site: RdsSite): Promise<void> {
  await site.console.run(
    formatOperator(site),
    `val packageId = participant.dars.upload(${formatDar(site)})`,
    'val create = ledger_api_utils.create(packageId, "Splice.Splitwell", "SplitwellRules", Map("provider" -> operator))',
    `participant.ledger_api.commands.submit(Seq(operator), Seq(create), userId = "${ADMIN_USER}", optTimeout = None)`,
  );
}

/** Follows the step that asks for the DARs from after the backup. */
export async function addDarAgain(site: RdsSite, { instructions }: WorkflowReport): Promise<void> {
  const printed =
    /connect-to-synchronizers-on-startup = false.*dars\.upload with vetAllPackages = false.*reconnect_all/s;
  expect(instructions.join('\n')).toMatch(printed);

  site.validator.connectsAtStart = false;
  await scaleAsPrinted(site.example, instructions);
  await site.console.run(
    `participant.dars.upload(${formatDar(site)}, vetAllPackages = false)`,
    'participant.synchronizers.reconnect_all()',
  );
  site.validator.connectsAtStart = true;
}

export async function countDarContracts(site: RdsSite): Promise<number> {
  const printed = await site.console.run(
    formatOperator(site),
    'val contracts = participant.ledger_api.state.acs.of_party(operator)',
    'println("contracts: " + contracts.count(_.templateId.entityName == "SplitwellRules"))',
  );
  return Number(/^contracts: (\d+)$/m.exec(printed)?.[1]);
}

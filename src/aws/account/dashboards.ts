import { CloudWatchClient, type CloudWatchClientConfig, GetDashboardCommand } from '@aws-sdk/client-cloudwatch';
import { defineError } from '#core/errors.ts';
import { createAwsClient } from '../clients/create-client.ts';
import { buildClientOptions } from '../clients/request-handler.ts';
import { translateAwsError } from '../clients/translate-error.ts';

/** CloudWatch returned an error, so it is unknown whether the dashboard exists. */
export const DashboardUnknown = defineError('DashboardUnknown', 'external');

/** Returns a function that checks whether a dashboard exists. Dashboards are global, so any Region will do. */
export function createDashboardExistsCheck(
  region?: string,
  connection: Pick<CloudWatchClientConfig, 'endpoint' | 'credentials'> = {},
): (name: string) => Promise<boolean> {
  const cloudWatch = createAwsClient(CloudWatchClient, { ...buildClientOptions(region), ...connection });
  return async (DashboardName) => {
    try {
      await cloudWatch.send(new GetDashboardCommand({ DashboardName }));
      return true;
    } catch (error) {
      const { name } = error as Error;
      // The same error has two names: its query-protocol code and its shape name in the SDK's model.
      if (name === 'ResourceNotFound' || name === 'DashboardNotFoundError') return false;

      const message = `CloudWatch does not say whether the dashboard ${DashboardName} exists`;
      throw translateAwsError(error, {
        toError: ({ reason }) => new DashboardUnknown(`${message}: ${reason}`, 'Run again.'),
      });
    }
  };
}

import { CloudWatchClient, type CloudWatchClientConfig, GetDashboardCommand } from '@aws-sdk/client-cloudwatch';
import { defineError } from '../core/errors.ts';
import { requestHandler } from './request-handler.ts';

/** CloudWatch did not say whether a dashboard exists. */
export const DashboardUnknown = defineError('DashboardUnknown', 'external');

/** Asks the account, in any Region: its dashboards have none. */
export function openDashboards(
  region?: string,
  connection: Pick<CloudWatchClientConfig, 'endpoint' | 'credentials'> = {},
): (name: string) => Promise<boolean> {
  const options = { requestHandler: requestHandler({}), ...(region !== undefined && { region }), ...connection };
  const cloudWatch = new CloudWatchClient(options);
  return async (DashboardName) => {
    try {
      await cloudWatch.send(new GetDashboardCommand({ DashboardName }));
      return true;
    } catch (error) {
      const { name } = error as Error;
      // The code of the query protocol, and the name of the shape.
      if (name === 'ResourceNotFound' || name === 'DashboardNotFoundError') return false;
      const what = `CloudWatch does not say whether the dashboard ${DashboardName} exists: ${name}`;
      throw new DashboardUnknown(what, 'Run again.');
    }
  };
}

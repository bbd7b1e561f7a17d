import { Logger } from '@aws-lambda-powertools/logger';
import { serve } from '../serve.ts';
import { createTrackingPorts } from '../shared/capture-trackers.ts';
import { pollCapture } from './contract.ts';
import { run } from './run.ts';

const logger = new Logger({ serviceName: 'poll-capture' });

export const handler = serve(pollCapture, run, (env) => ({
  ...createTrackingPorts(env),
  warn: (message, facts) => logger.warn(message, facts),
}));

import { Runtime, RuntimeFamily } from 'aws-cdk-lib/aws-lambda';

/** The runtime of every function. The oldest supported CDK has no constant for it. */
export const NODE_RUNTIME = new Runtime('nodejs26.x', RuntimeFamily.NODEJS, { supportsInlineCode: true });

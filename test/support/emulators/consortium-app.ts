// The CDK app of a consortium's operator. Its props come from the context.
import { App, Duration, Stack } from 'aws-cdk-lib';
import { Ledgerhold } from 'ledgerhold/cdk';

const app = new App();
const { env, ...props } = JSON.parse(app.node.getContext('props'));
const tests = props.testRestoreInFargate && { testRestoreEvery: Duration.days(30) };
new Ledgerhold(new Stack(app, 'Consortium', { env, terminationProtection: true }), 'Backup', { ...props, ...tests });

/** Programs that need commands across slots. The nightly test has further programs, and the job queues' workers. */
import { BULLMQ_FEATURES, framework, testOnShardedRing } from './across-slots.ts';

testOnShardedRing([
  framework('Spring Session'),
  framework('Flask-Limiter'),
  framework('Django Channels'),
  framework('Laravel'),
  BULLMQ_FEATURES,
]);

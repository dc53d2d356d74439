/** Compares the model with the answers that were recorded from Redis Stack. */
import { testRecordedAnswers } from '@torc/testkit/recorded-search-answers';
import { SearchModel } from '@torc/testkit/search-model';
import { SearchError } from '../src/errors.ts';

testRecordedAnswers('the model', () => {
  const model = new SearchModel();
  return (command) => {
    model.partitionCount = 1 + (model.partitionCount % 3);
    try {
      return model.run(...command);
    } catch (error) {
      if (!(error instanceof SearchError)) throw error;
      return `-${error.message}`;
    }
  };
});

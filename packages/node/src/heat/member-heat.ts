/** The parts of a member that deal with load. They rest until a server begins them. */
import { type LoadParts, type LoadSource, LoadSurvey } from './load-survey.ts';

export class MemberHeat {
  readonly survey: LoadSurvey;

  constructor(parts: LoadParts) {
    this.survey = new LoadSurvey(parts);
  }

  begin(source: LoadSource): void {
    this.survey.source = source;
  }

  close(): void {
    this.survey.source?.loop.close();
  }
}

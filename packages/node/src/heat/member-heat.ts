/** The parts of a member that deal with load. They rest until a server begins them. */
import { LeaderSteering, type SteeringParts } from './leader-steering.ts';
import { type LoadSource, LoadSurvey } from './load-survey.ts';

export class MemberHeat {
  readonly survey: LoadSurvey;
  readonly steering: LeaderSteering;

  constructor(parts: Omit<SteeringParts, 'survey'>) {
    this.survey = new LoadSurvey(parts);
    this.steering = new LeaderSteering({ ...parts, survey: this.survey });
  }

  begin(source: LoadSource): void {
    this.survey.source = source;
    this.steering.begin();
  }

  close(): void {
    this.steering.close();
    this.survey.source?.loop.close();
  }
}

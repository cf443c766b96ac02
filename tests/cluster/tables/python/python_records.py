"""The records that the tests of Python rows share."""
import time
from dataclasses import dataclass, field, make_dataclass


@dataclass
class Job:
    owner: str
    cents: int = 0


@dataclass
class NewerJob(Job):
    token: str = ''


@dataclass
class Team(Job):
    jobs: dict[str, list[Job]] = field(default_factory=dict)


@dataclass
class Checked(Job):
    def __post_init__(self):
        if self.cents < 0:
            raise ValueError('cents is negative')
        self.euros = self.cents / 100
        self.notes = []


ANN, BOB = Job('ann', 1), Job('bob', 2)
NEWER_ANN, NEWER_BOB = NewerJob('ann', 1, 'a'), NewerJob('bob', 2, 'b')


def with_factory(kind, factory):
    return make_dataclass('Added', [('id', kind, field(default_factory=factory))], bases=(Job,))


def with_post_init(function, *fields):
    return make_dataclass('Row', fields, bases=(Job,), namespace={'__post_init__': function})


def seconds():
    return int(time.time())

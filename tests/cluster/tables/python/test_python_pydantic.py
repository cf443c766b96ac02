"""Models of pydantic as rows, arguments and results, with each version that is installed."""
import dataclasses
import enum
import importlib.util
import sys
import unittest
from decimal import Decimal
from typing import Annotated, Optional
from uuid import UUID, uuid4

from python_rig import Rig, RowTest, raftcs

if importlib.util.find_spec('pydantic') is None:
    print('needs pydantic; run scripts/deps.sh full')
    sys.exit(77)
import pydantic  # noqa: E402
from pydantic import BaseModel, Field  # noqa: E402

IS_VERSION_1 = pydantic.VERSION.startswith('1.')
validator = pydantic.validator if IS_VERSION_1 else pydantic.field_validator
Colour = enum.Enum('Colour', 'RED GREEN')


class Line(BaseModel):
    item: str = Field(alias='itemName')
    count: int = Field(1, gt=0, alias='itemCount')


class Order(BaseModel):
    id: UUID = Field(default_factory=uuid4)
    lines: list[Line] = []
    note: Optional[str] = None


class Models(RowTest):
    def test_rows_arguments_and_results(self):
        rig, order = Rig(Order), Order()
        order.lines.append(Line(itemName='tea', itemCount=2))
        self.assertEqual(rig.typed.put(0, order), order)
        self.assertEqual(rig.named.put(1, order)['lines'], [{'item': 'tea', 'count': 2}])
        rig.do('t[0].lines[0].count += 1; t[1]')
        self.assertEqual((rig.rows()[0].lines[0].count, rig.rows()[1]), (3, order))

    def test_a_validator_does_not_change_an_indexed_field(self):
        class Plain(BaseModel):
            name: str

        class User(Plain):
            @validator('name')
            def lower(cls, name):
                return name.lower()

        rig = Rig(Plain).fill(Plain(name='Ann'), *(Plain(name=str(n)) for n in range(500)))
        table = raftcs.Table(int, User)
        rig.deploy(User, t=table, i=raftcs.Index(table, 'name', unique=True))
        with self.warns('stored and read as it is'):
            rig.do('assert self.i.get("Ann")[1].name == "Ann"')
        rig.do('rows = dict(self.i.scan()); rows[1].name = "bob"; assert self.i.get("bob")')

    def test_an_invalid_value_is_never_stored(self):
        rig = Rig(Line).fill(Line(itemName='tea'))
        with self.fails('itemCount'):
            rig.do('t[0].count = 0')
        with self.fails('itemCount'):
            rig.named.put(0, {'item': 'tea', 'count': 0})
        self.assertEqual(rig.rows(), {0: Line(itemName='tea')})

    def test_computed_defaults(self):
        rig = Rig(Order)
        self.assertNotEqual(rig.named.put(0, {})['id'], rig.named.put(1, {})['id'])
        older = Rig(dataclasses.make_dataclass('Order', [('note', Optional[str])]))
        self.assertRaisesRegex(raftcs.errors.VersionMismatch, 'computed', older.deploy, Order)

    def test_a_method_knows_which_fields_the_caller_has_set(self):
        def given(service, order: Order) -> list[str]:
            return sorted(order.__fields_set__ if IS_VERSION_1 else order.model_fields_set)

        rig = Rig(int, given=raftcs.query(given))
        for client in rig.typed, rig.named:
            self.assertEqual(client.given(Order(id=uuid4(), note=None)), ['id', 'note'])

    def test_reading_does_not_convert_again(self):
        class Login(BaseModel):
            secret: str = Field(exclude=True)

            @validator('secret')
            def hashed(cls, secret):
                return f'hash({secret})'

        rig = Rig(Login)
        rig.named.put(0, {'secret': 'a'})
        rig.do('t[1] = t.pop(0)')
        self.assertEqual(rig.rows(), {1: Login(secret='a')})
        for client in rig.typed, rig.named:
            self.assertRaisesRegex(raftcs.Refused, "'secret'", client.put, 0, Login(secret='a'))

    def test_a_dataclass_with_an_alias(self):
        @pydantic.dataclasses.dataclass
        class Account:
            cents: int = Field(0, alias='balance')

        rig = Rig(Account).fill(Account())
        rig.do('t[0].cents = 5')
        rig.do('t[0]')
        self.assertEqual(rig.rows()[0].cents, 5)

    def test_attributes_that_are_no_fields(self):
        class Open(BaseModel, extra='allow'):
            name: str = ''
            _seen: int = pydantic.PrivateAttr(0)

        rig = Rig(Open).fill(Open())
        with self.fails("has no field 'age'"):
            rig.do('t[0].age = 5')
        with self.fails("has no field '_seen'"):
            rig.do('t[0]._seen = 5')
        for client in rig.typed, rig.named:
            self.assertRaises(raftcs.Refused, client.put, 0, Open(age=5))

    def test_the_types_of_pydantic(self):
        class Many(BaseModel, use_enum_values=True, frozen=True):
            count: pydantic.PositiveInt
            flag: pydantic.StrictBool
            names: pydantic.conlist(pydantic.constr(min_length=1))
            price: pydantic.condecimal(gt=0)
            id: pydantic.UUID4
            url: pydantic.HttpUrl
            colour: Colour

        row = Many(count=1, flag=True, names=['a'], price=Decimal('1.50'), id=uuid4(),
                   url='https://example.org/a', colour=Colour.GREEN)
        rig = Rig(Many)
        self.assertEqual((rig.typed.put(0, row), rig.rows()[0]), (row, row))

    def test_a_model_can_replace_a_dataclass_and_rename_a_field(self):
        class Renamed(BaseModel):
            holder: Annotated[Optional[str], raftcs.renamed('owner')] = None

        models = [Renamed]
        if not IS_VERSION_1:
            class AsDefault(BaseModel):
                holder: Optional[str] = raftcs.renamed('owner', default=None)
            models.append(AsDefault)
        old = dataclasses.make_dataclass('Old', [('owner', Optional[str])])
        for model in models:
            rig = Rig(old).fill(old('ann'))
            rig.deploy(model)
            self.assertEqual(rig.rows(), {0: model(holder='ann')})


if __name__ == '__main__':
    unittest.main()

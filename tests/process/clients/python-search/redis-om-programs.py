"""Redis OM's hash and JSON models."""

import os
import sys

os.environ["REDIS_OM_URL"] = f"redis://127.0.0.1:{sys.argv[1]}"

from redis_om import EmbeddedJsonModel, Field, HashModel, JsonModel, Migrator  # noqa: E402


class Product(HashModel, index=True):
    title: str = Field(index=True, full_text_search=True)
    price: int = Field(index=True, sortable=True)


class Address(EmbeddedJsonModel, index=True):
    city: str = Field(index=True)


class Customer(JsonModel, index=True):
    name: str = Field(index=True)
    age: int = Field(index=True, sortable=True)
    tags: list[str] = Field(index=True)
    address: Address


Migrator().run()
Product.add([Product(title=f"{'red' if n % 2 else 'blue'} chair", price=n) for n in range(20)])
cheap = Product.find((Product.title % "red") & (Product.price < 6)).sort_by("-price").all()
assert [product.price for product in cheap] == [5, 3, 1]

for n in range(20):
    Customer(name=f"c{n}", age=n, tags=["new"] if n < 3 else ["old"], address=Address(city=f"city{n % 2}")).save()
assert Customer.find(Customer.tags << ["new"]).count() == 3
found = Customer.find((Customer.address.city == "city1") & (Customer.age >= 15)).sort_by("age").all()
assert [customer.name for customer in found] == ["c15", "c17", "c19"]
found[0].update(age=99)
assert Customer.find(Customer.age > 50).first().name == "c15"
Customer.find(Customer.age < 10).delete()
assert Customer.find().count() == 10

print("done")

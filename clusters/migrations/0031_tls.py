"""The TLS state of clusters, their CAs, and issued certificates."""

import django.db.models.deletion
from django.db import migrations, models


class Migration(migrations.Migration):

    dependencies = [
        ('clusters', '0030_superseded_members'),
    ]

    operations = [
        migrations.AddField(
            model_name='cluster',
            name='server_names',
            field=models.JSONField(blank=True, default=list, editable=False),
        ),
        migrations.AddField(
            model_name='cluster',
            name='tls',
            field=models.JSONField(blank=True, default=dict, editable=False),
        ),
        migrations.AddField(
            model_name='member',
            name='tls',
            field=models.JSONField(editable=False, null=True),
        ),
        migrations.CreateModel(
            name='CertificateAuthority',
            fields=[
                ('id', models.BigAutoField(auto_created=True, primary_key=True, serialize=False, verbose_name='ID')),
                ('generation', models.PositiveIntegerField()),
                ('client_certificate', models.TextField()),
                ('peer_certificate', models.TextField()),
                ('encrypted_keys', models.TextField(editable=False)),
                ('is_supplied', models.BooleanField(default=False)),
                ('expires_at', models.DateTimeField()),
                ('created_at', models.DateTimeField(auto_now_add=True)),
                ('cluster', models.ForeignKey(on_delete=django.db.models.deletion.CASCADE, related_name='authorities', to='clusters.cluster')),
            ],
            options={
                'ordering': ['generation'],
                'default_permissions': (),
            },
        ),
        migrations.CreateModel(
            name='ClientCertificate',
            fields=[
                ('id', models.BigAutoField(auto_created=True, primary_key=True, serialize=False, verbose_name='ID')),
                ('name', models.CharField(max_length=64, verbose_name='name')),
                ('for_gateway', models.BooleanField(default=False)),
                ('serial', models.CharField(max_length=40)),
                ('certificate', models.TextField()),
                ('expires_at', models.DateTimeField()),
                ('created_by', models.CharField(blank=True, max_length=150)),
                ('created_at', models.DateTimeField(auto_now_add=True)),
                ('revoked_by', models.CharField(blank=True, max_length=150)),
                ('revoked_at', models.DateTimeField(null=True)),
                ('authority', models.ForeignKey(on_delete=django.db.models.deletion.CASCADE, related_name='client_certificates', to='clusters.certificateauthority')),
            ],
            options={
                'ordering': ['created_at', 'pk'],
                'default_permissions': (),
            },
        ),
        migrations.CreateModel(
            name='MemberCertificate',
            fields=[
                ('id', models.BigAutoField(auto_created=True, primary_key=True, serialize=False, verbose_name='ID')),
                ('server_certificate', models.TextField()),
                ('peer_certificate', models.TextField()),
                ('encrypted_keys', models.TextField(editable=False)),
                ('names', models.JSONField(default=dict)),
                ('expires_at', models.DateTimeField()),
                ('authority', models.ForeignKey(on_delete=django.db.models.deletion.CASCADE, related_name='member_certificates', to='clusters.certificateauthority')),
                ('member', models.ForeignKey(on_delete=django.db.models.deletion.CASCADE, related_name='certificates', to='clusters.member')),
            ],
            options={
                'default_permissions': (),
            },
        ),
        migrations.AddConstraint(
            model_name='certificateauthority',
            constraint=models.UniqueConstraint(fields=('cluster', 'generation'), name='authority_generation_once'),
        ),
        migrations.AddConstraint(
            model_name='clientcertificate',
            constraint=models.UniqueConstraint(fields=('authority', 'serial'), name='client_serial_once'),
        ),
        migrations.AddConstraint(
            model_name='membercertificate',
            constraint=models.UniqueConstraint(fields=('member', 'authority'), name='member_certificate_once'),
        ),
    ]
